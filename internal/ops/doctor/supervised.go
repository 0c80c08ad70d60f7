package doctor

import (
	"slices"
	"strings"

	"gosentinel/internal/rules/membership"
	"gosentinel/internal/wire/syntax"
)

// This file words the fixes for supervised groups. Their servers cannot save a run-time change, and
// `apply` or Helm replaces the files on their hosts.
//
// Rule: M-58.

const (
	changeServer   = "edit server.conf in the group's directory and run `gosentinel apply NAME`; with the Helm chart, edit its values (server.extraConfig) or the users' Secret"
	changeSentinel = "edit sentinel.conf in the group's directory and run `gosentinel apply NAME`; with the Helm chart, edit its values"
	changeEither   = "edit server.conf or sentinel.conf in the group's directory and run `gosentinel apply NAME`; with the Helm chart, edit its values"
	changeLogin    = "edit the users, or their passwords under private/, in the group's directory and run `gosentinel apply NAME`; with the Helm chart, edit its Secret"
	changeHosts    = "run `gosentinel init NAME` with --add or --remove, then `gosentinel apply NAME`; with the Helm chart, edit its values (replicaCount)"
	addHost        = "run `gosentinel init NAME --add HOST`, then `gosentinel apply NAME`; with the Helm chart, edit its values (replicaCount)"
	changeTLS      = "run `gosentinel init NAME --renew`, then `gosentinel apply NAME`; with the Helm chart, renew its TLS Secret"
)

// lastingChange says how a supervised group makes the change that a check asks for, or returns "".
func lastingChange(check string) string {
	switch check {
	case "announced-replica", "priority-zero", "writable-replica", "sentinel-acl", "unfenced", "writes-refused",
		"empty-restart", "aof-replay-acl", "memory", "server-drift", "sync-diskless-load", "sync-eviction", "sync-acl", "blocking-acl", "backlog":
		return changeServer
	case "quorum-setting", "disagree-settings", "open-sentinel", "sync-replicas", "sync-peers", "down-after", "full-parallel", "scripts":
		return changeSentinel
	case "tls-mismatch", "announced-loopback", "mixed-names", "renamed-commands", "proxy-exposure", "connections":
		return changeEither
	case "rejoin-auth", "sentinel-auth", "peer-auth", "replica-link-down":
		return changeLogin
	case "few-sentinels", "even-sentinels", "one-host":
		return changeHosts
	case "tls-expiry":
		return changeTLS
	}
	return ""
}

func (i *Instance) hasSupervisorUser() bool {
	_, found := i.Users[membership.SupervisorUser]
	return found
}

// supervisedSubjects returns the names of the supervised groups, and the addresses of their servers and Sentinels.
func supervisedSubjects(groups []group) map[string]bool {
	subjects := map[string]bool{}
	for _, g := range groups {
		registered := slices.ContainsFunc(g.views, func(v view) bool { return v.Supervised })
		if !registered && !slices.ContainsFunc(g.instances, (*Instance).hasSupervisorUser) {
			continue
		}
		subjects[g.name] = true
		for _, v := range g.views {
			subjects[v.at.Address] = true
			for _, node := range slices.Concat(v.Replicas, v.Sentinels) {
				subjects[node.Address()] = true
			}
		}
		for _, i := range g.instances {
			// A group that is being converted also has servers without a supervisor.
			subjects[i.Address] = len(i.Users) == 0 || i.hasSupervisorUser()
		}
	}
	return subjects
}

// isSupervised takes a group's name or an address. Any other subject, such as a proxy, counts if all groups do.
func (l *look) isSupervised(subject string) bool {
	supervised, known := l.supervised[subject]
	if known || len(l.groups) == 0 {
		return supervised
	}
	return !slices.ContainsFunc(l.groups, func(g group) bool { return !l.supervised[g.name] })
}

// withLastingChange completes a fix for a supervised group. Its servers share one file, so each edit appears once.
func (l *look) withLastingChange(subject string, fix script) script {
	name, _, _ := strings.Cut(subject, " ")
	how := lastingChange(l.check)
	if how == "" || !l.isSupervised(name) {
		return fix
	}
	var distinct script
	for _, line := range fix {
		if !strings.HasPrefix(line, "#") || !slices.Contains(distinct, line) {
			distinct = append(distinct, line)
		}
	}
	return steps(distinct, note("for a change that lasts, "+l.withGroupName(how)))
}

// withGroupName completes the commands of a supervised group. init and the chart give each group its own Sentinels.
func (l *look) withGroupName(advice string) string {
	var names []string
	for _, g := range l.groups {
		names = append(names, l.target(g.name)) // the shards of a cluster share its files
	}
	names = slices.Compact(names)
	if len(names) != 1 {
		return advice
	}
	return strings.ReplaceAll(advice, "NAME", syntax.ShellWord(names[0]))
}

// setOption changes a setting of a server. An unsupervised one also needs persist.
func (l *look) setOption(i *Instance, name, value string) script {
	if l.isSupervised(i.Address) {
		return note("set `" + name + " " + syntax.RedisWord(value) + "` in server.conf")
	}
	return l.onInstance(i, "CONFIG", "SET", name, value)
}

// grant adds ACL rules to a user of a server. An unsupervised one also needs aclSave.
func (l *look) grant(i *Instance, user string, rules ...string) script {
	if l.isSupervised(i.Address) {
		return note("append `" + strings.Join(rules, " ") + "` to the line `user " + user + "` in server.conf")
	}
	return l.onInstance(i, append([]string{"ACL", "SETUSER", user}, rules...)...)
}

// grantChannel is a step of its own, because Redis rejects a channel for a user that has all channels.
func (l *look) grantChannel(i *Instance, user, rule string) script {
	if l.isSupervised(i.Address) {
		return steps(note("skip the next step if the user has &* or allchannels"), l.grant(i, user, rule))
	}
	return steps(note("the next command fails harmlessly if the user has allchannels"), l.grant(i, user, rule))
}
