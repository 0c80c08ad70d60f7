package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/ops/bootstrap"
	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/proxy/proxyd"
	"gosentinel/internal/rules/logins"
	"gosentinel/internal/survey"
)

const (
	// maxReportIdleSeconds is twice the time between the queries of a proxy without clients. A
	// connection that is idle for longer is left over from a host that has gone.
	maxReportIdleSeconds = 10
	// reportSettleTime lets such a connection reach that age, and a proxy forget the clients that have left.
	reportSettleTime = (maxReportIdleSeconds + 2) * time.Second
)

// proxyReport is what one proxy says about the passwords in use.
type proxyReport struct {
	host   string
	logins logins.Report
}

// checkRetirement refuses to retire a password that a proxy or its clients still use.
//
// Rule: M-133.
func (r *run) checkRetirement(ctx context.Context) error {
	r.beforeRetirement = r.dir.PasswordFiles()
	names := slices.DeleteFunc(r.rotation.with(hostplan.RetireOld), func(name string) bool {
		return hostplan.IsInternal(name) || slices.Contains(r.revoked, name)
	})
	if len(names) == 0 {
		return nil
	}
	r.Print("Checking that no proxy or client of a proxy uses the old password")
	use, err := r.awaitDisuse(ctx, names)
	if use.file != "" {
		names = []string{use.file}
	}
	revoke := "If it has leaked, run " + r.dir.ApplyCommand("--revoke "+secretList(names...))
	switch {
	case err != nil:
		return fmt.Errorf("cannot tell whether the old password is in use: %w. %s", err, revoke)
	case use.reason != "":
		remedy := "Give those applications the new password"
		if use.file == bootstrap.ProxyPassword {
			remedy = "Install the current clients/proxy-" + r.dir.Name + ".conf there"
		}
		return fmt.Errorf("%s. %s, and repeat the command. %s", use.reason, remedy, revoke)
	case use.unknown != nil:
		r.warn("cannot tell whether the old password is in use at the proxy on " + plural.Abridge(use.unknown) +
			", because that proxy is of another release or has too many logins, or neither password is from --rotate")
	}
	return nil
}

// oldPasswordUse is the result of judging the proxies' reports.
type oldPasswordUse struct {
	file, reason string   // of a password that is in use, or ""
	unknown      []string // the hosts whose proxy may use one
}

// awaitDisuse gives outdated reports time to change, and returns the last result.
func (r *run) awaitDisuse(ctx context.Context, names []string) (use oldPasswordUse, err error) {
	defer r.showWait("")
	deadline := time.Now().Add(min(r.Timeout, reportSettleTime))
	for {
		reports, err := r.proxyReports()
		use = judgeReports(reports, names, r.beforeRetirement)
		if err != nil || use.reason == "" || time.Now().After(deadline) {
			return use, err
		}
		r.showWait(use.reason)
		select {
		case <-ctx.Done():
			return use, context.Cause(ctx)
		case <-time.After(min(r.Timeout, 2*time.Second)): // CLIENT LIST delays a node that has many clients
		}
	}
}

func judgeReports(reports []proxyReport, names []string, files hostplan.Files) (use oldPasswordUse) {
	for _, name := range names {
		var passwords []string
		for _, password := range hostplan.Passwords(files[name]) {
			passwords = append(passwords, password.Reveal())
		}
		hosts := map[logins.Verdict][]string{}
		for _, report := range reports {
			verdict := report.logins.Judge(secretList(name), passwords[0], passwords[1:])
			hosts[verdict] = append(hosts[verdict], report.host)
		}
		if used := distinct(hosts[logins.Used]); used != nil {
			return oldPasswordUse{file: name, reason: "the old password of " + secretList(name) + " is still in use at the proxy on " + plural.Abridge(used)}
		}
		use.unknown = distinct(append(use.unknown, hosts[logins.Unknown]...))
	}
	return use
}

func distinct(hosts []string) []string { return slices.Compact(slices.Sorted(slices.Values(hosts))) }

// proxyReports reads the names of the proxies' connections on each host. Every proxy connects to all
// Sentinels of a group, or to all nodes of a cluster, so it fails only if no host replies.
func (r *run) proxyReports() (reports []proxyReport, err error) {
	var localProxies []string
	hasReply := false
	for _, m := range r.members {
		command := Command{Words: []string{"CLIENT", "LIST"}}
		if nodes := m.Files().Nodes(); len(nodes) > 0 {
			command.Shard = nodes[0].Shard
		} else if r.dir.Shards != nil {
			continue
		}
		list, failure := askOne(m, command)
		if failure != nil {
			err = errors.Join(err, fmt.Errorf("CLIENT LIST on %s: %w", m.name, failure))
			continue
		}
		hasReply = true
		reports = append(reports, parseReports(list.text(), m.name)...)
		localProxies = append(localProxies, survey.LocalProxyHosts(list.text())...)
	}
	if !hasReply {
		return nil, err
	}
	// In a cluster, a proxy of 0.9.0 shows only by its user.
	for _, host := range distinct(localProxies) {
		if !slices.ContainsFunc(reports, func(report proxyReport) bool { return report.host == host }) {
			reports = append(reports, proxyReport{host: host})
		}
	}
	return reports, nil
}

// parseReports reads the reply to CLIENT LIST from a host.
func parseReports(list, host string) (reports []proxyReport) {
	for line := range strings.Lines(list) {
		fields := survey.Fields{}
		for field := range strings.FieldsSeq(line) {
			key, value, _ := strings.Cut(field, "=")
			fields[key] = value
		}
		announcement, isProxy := proxyd.ParseAnnouncement(fields["name"])
		if !isProxy || fields.Number("idle") > maxReportIdleSeconds {
			continue
		}
		report := proxyReport{host, announcement.Logins}
		if source := survey.ClientIP(line, "addr"); source.IsValid() && !source.IsLoopback() {
			report.host = source.String()
		}
		reports = append(reports, report)
	}
	return reports
}

// closeRevoked closes the connections of the users whose old password has leaked. No server shows which
// password a connection has sent, so it closes all. The proxies then close their own clients (P-152).
//
// Rule: M-133.
func (r *run) closeRevoked(ctx context.Context) error {
	if r.revoked == nil {
		return nil
	}
	for _, name := range r.revoked {
		r.Print("Closing the connections of " + secretList(name))
		for _, m := range r.members {
			for _, shard := range checkingServices(m.Files(), name) {
				_, err := askOne(m, Command{shard, []string{"CLIENT", "KILL", "USER", secretList(name)}})
				if err != nil {
					r.shortfalls = append(r.shortfalls, fmt.Sprintf("%s may still have connections of %s (%v); install this release there, and repeat the command", m.name, secretList(name), err))
				}
			}
		}
	}
	// A local proxy keeps its own password until it gets a new file, which checkLocalProxies reports.
	names := slices.DeleteFunc(slices.Clone(r.revoked), func(name string) bool { return name == bootstrap.ProxyPassword })
	use, err := r.awaitDisuse(ctx, names)
	if err != nil || use.reason != "" || use.unknown != nil {
		r.warn(joinReasons("a proxy may keep idle clients that have the old password, and closes each at its next command", use.reason))
	}
	return context.Cause(ctx)
}

// checkingServices returns Command.Shard for each service of a host that checks the passwords in a file.
func checkingServices(files hostplan.Files, name string) (shards []string) {
	if files.SentinelChecks(name) {
		shards = append(shards, "")
	}
	if files.IsWitness() || !files.ServerChecks(name) {
		return shards
	}
	for _, server := range files.Servers() {
		shards = append(shards, cmp.Or(server.Shard, groupServer))
	}
	return shards
}
