package cli

import (
	"cmp"
	"errors"
	"fmt"

	"gosentinel/internal/daemon"
	"gosentinel/internal/ops/doctor"
	"gosentinel/internal/ops/examine"
	"gosentinel/internal/ops/shell"
	"gosentinel/internal/sys/tlsdiag"
	"gosentinel/internal/wire/certname"
)

// withTLSAdvice adds the option that resolves a TLS mismatch of the CLI's own connection.
func withTLSAdvice(err error) error {
	advice := map[tlsdiag.Mismatch]string{
		tlsdiag.ServerTLS:         "add --tls",
		tlsdiag.ServerPlaintext:   "omit --tls, or use the TLS port",
		tlsdiag.ServerCertificate: "check --cacert and --sni",
		tlsdiag.ClientCertificate: "check --cert and --key",
	}[tlsdiag.Of(err)]
	if errors.As(err, new(certname.Mismatch)) {
		advice = "check the address, or give the name with --tls-expected-peer-name"
	}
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

// connectExaminer decides how doctor and its fixes reach the instances. They need not be
// reached like the Sentinel's own port: with --config, tls-replication says how.
func (s *session) connectExaminer(e *examine.Examiner) error {
	e.Access = doctor.Access{SentinelTLS: s.reach.tlsArguments(), InstanceTLS: s.reach.tlsArguments(), SentinelUser: s.reach.user}
	if s.reach.user == readOnlyUser {
		e.Access.SentinelUser = adminUser
	}
	if e.Login != nil {
		e.Access.InstanceUser = e.Login.User
	}
	e.Access.Client = shell.Program()
	if e.Config == nil || s.cmd.Flags().Changed("tls") || e.Config.Settings.TLS.Replication == s.reach.tls {
		return nil
	}
	if s.reach.tls {
		e.Instances, e.Access.InstanceTLS = e.Sentinels.WithTLS(nil), nil
		return nil
	}
	r := s.reach
	r.tls, r.configTLS = true, daemon.TLSSettings(&e.Config.Settings.TLS)
	config, err := r.secure()
	if err != nil {
		return fmt.Errorf("cannot load the TLS settings for instances: %w", err)
	}
	e.Instances, e.Access.InstanceTLS = e.Sentinels.WithTLS(config), r.tlsArguments()
	return nil
}
