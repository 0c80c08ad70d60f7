package cli

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"os/exec"
	"slices"
	"strconv"
	"strings"

	"gosentinel/internal/daemon"
	"gosentinel/internal/ops/doctor"
	"gosentinel/internal/survey"
	"gosentinel/internal/sys/tlsdiag"
)

// withTLSAdvice adds the option that resolves a TLS mismatch of the CLI's own connection.
func withTLSAdvice(err error) error {
	advice := map[tlsdiag.Mismatch]string{
		tlsdiag.ServerTLS:         "add --tls",
		tlsdiag.ServerPlaintext:   "omit --tls, or use the TLS port",
		tlsdiag.ServerCertificate: "check --cacert and --sni",
		tlsdiag.ClientCertificate: "check --cert and --key",
	}[tlsdiag.Of(err)]
	if advice == "" {
		return err
	}
	return fmt.Errorf("%w; %s", err, advice)
}

// tlsArguments are the options that give redis-cli the same TLS settings.
func (r *reach) tlsArguments() (args []string) {
	if !r.tls {
		return nil
	}
	set := r.configTLS
	pair := set.Server
	if set.Client.CertFile != "" && set.Client.KeyFile != "" {
		pair = set.Client
	}
	if r.certificate != "" {
		pair.CertFile, pair.KeyFile = r.certificate, cmp.Or(r.privateKey, r.certificate)
	}
	args = []string{"--tls"}
	for _, o := range [][2]string{{"--cacert", cmp.Or(r.caFile, set.CAFile)}, {"--cacertdir", cmp.Or(r.caDir, set.CADir)}, {"--cert", pair.CertFile}, {"--key", pair.KeyFile}} {
		if o[1] != "" {
			args = append(args, o[0], absolute(o[1]))
		}
	}
	if r.sni != "" {
		args = append(args, "--sni", r.sni)
	}
	if r.insecure {
		args = append(args, "--insecure")
	}
	return args
}

// connect decides how doctor and its fixes reach the instances. They need not be
// reached like the Sentinel's own port: with --config, tls-replication says how.
func (e *examiner) connect(s *session) error {
	e.access = doctor.Access{SentinelTLS: s.reach.tlsArguments(), InstanceTLS: s.reach.tlsArguments(), SentinelUser: s.reach.user}
	if e.login != nil {
		e.access.InstanceUser = e.login.user
	}
	if _, err := exec.LookPath("redis-cli"); err != nil {
		if _, err := exec.LookPath("valkey-cli"); err == nil {
			e.access.Client = "valkey-cli"
		}
	}
	if e.file == nil || s.cmd.Flags().Changed("tls") || e.file.Settings.TLS.Replication == s.reach.tls {
		return nil
	}
	if s.reach.tls {
		e.instances, e.access.InstanceTLS = e.sentinels.WithTLS(nil), nil
		return nil
	}
	r := s.reach
	r.tls, r.configTLS = true, daemon.TLSSettings(&e.file.Settings.TLS)
	config, err := r.secure()
	if err != nil {
		return fmt.Errorf("cannot load the TLS settings for instances: %w", err)
	}
	e.instances, e.access.InstanceTLS = e.sentinels.WithTLS(config), r.tlsArguments()
	return nil
}

// as is an Asker for instances.
func (e *examiner) as(user, password string) *survey.Asker {
	return cmp.Or(e.instances, e.sentinels).As(user, password)
}

// listener is an address that a Sentinel listens on. The host may be a wildcard.
type listener struct {
	host, port string
	tls        bool
}

// listeners are those in INFO, which Redis 7.0 and older omit.
func listeners(info survey.Fields) (all []listener) {
	for n := range 8 {
		fields := strings.Split(info["listener"+strconv.Itoa(n)], ",")
		port, _ := strings.CutPrefix(fields[len(fields)-1], "port=")
		for _, f := range fields {
			if host, ok := strings.CutPrefix(f, "bind="); ok {
				all = append(all, listener{strings.TrimPrefix(host, "-"), port, fields[0] == "name=tls"})
			}
		}
	}
	return all
}

func isLoopback(host string) bool {
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || strings.HasPrefix(host, "/") || err == nil && ip.IsLoopback()
}

// exposure finds an address on which a Sentinel that needs no password from here accepts
// other hosts too. A reply over loopback does not show that.
func (e *examiner) exposure(ctx context.Context, s *survey.Sentinel) (exposed string, unknown bool) {
	if host, _, err := net.SplitHostPort(s.Address); err == nil && !isLoopback(host) {
		return s.Address, false
	}
	all := listeners(s.Info)
	if e.file != nil && s.Address == e.first {
		set := &e.file.Settings
		if set.ProtectedMode {
			return "", false
		}
		if all == nil {
			for _, host := range set.Bind {
				all = append(all, listener{strings.TrimPrefix(host, "-"), strconv.Itoa(cmp.Or(set.Port, set.TLS.Port)), set.Port == 0})
			}
		}
	}
	for _, l := range all {
		if !isLoopback(l.host) && !e.protected(ctx, l) {
			return net.JoinHostPort(l.host, l.port), false
		}
	}
	return "", all == nil
}

// protected reports whether protected mode rejects a client at a listener on this host.
// INFO does not give that setting, so it takes a connection that is not over loopback.
func (e *examiner) protected(ctx context.Context, l listener) bool {
	host := l.host
	if ip := net.ParseIP(host); strings.HasSuffix(host, "*") || ip.IsUnspecified() {
		own, _ := net.InterfaceAddrs()
		at := slices.IndexFunc(own, func(a net.Addr) bool {
			n, ok := a.(*net.IPNet)
			return ok && n.IP.IsGlobalUnicast() && (n.IP.To4() == nil) == strings.Contains(host, ":")
		})
		if at < 0 { // a family without an address exposes nothing if the other one is protected
			return slices.ContainsFunc(own, func(a net.Addr) bool { n, ok := a.(*net.IPNet); return ok && n.IP.IsGlobalUnicast() })
		}
		host = own[at].(*net.IPNet).IP.String()
	}
	anonymous := e.sentinels.As("", "")
	if !l.tls {
		anonymous = anonymous.WithTLS(nil)
	}
	defer anonymous.Close()
	_, err := anonymous.Ask(ctx, net.JoinHostPort(host, l.port), "PING")
	return survey.Code(err) == "DENIED"
}

// settings are the rows of SENTINEL SETTINGS by master and name, or why there are none.
func (e *examiner) settings(ctx context.Context, address string) (rows map[string]map[string]doctor.Fields, refusal string) {
	answer, err := e.sentinels.Ask(ctx, address, "SENTINEL", "SETTINGS")
	switch {
	case err != nil && strings.Contains(strings.ToLower(err.Error()), "unknown"):
		return nil, "this version has no SENTINEL SETTINGS"
	case err != nil:
		return nil, survey.Reason(err)
	}
	rows = map[string]map[string]doctor.Fields{}
	for _, row := range survey.ListOf(answer) {
		if rows[row["master"]] == nil {
			rows[row["master"]] = map[string]doctor.Fields{}
		}
		rows[row["master"]][row["name"]] = row
	}
	return rows, ""
}
