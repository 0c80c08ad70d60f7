package bootstrap

import (
	"path"
	"slices"
	"strings"

	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/wire/certname"
)

// namesLine returns the line that makes a process verify names, or nil. The process then accepts the announced
// name of the server that it has dialled, the endpoint, and these hosts. The line is derived, so it follows
// group.json, and 0.9.0 takes it for a comment.
//
// Rule: B-129.
func (d *deployment) namesLine(hosts ...string) []byte {
	shared := hostplan.Files(d.shared)
	if d.NoTLS || strings.EqualFold(shared.Option("sentinel.conf", "sentinel tls-verify-hostnames "), certname.No) {
		return nil
	}
	// The operator's own names apply to all processes, although only the Sentinel reads their lines.
	names := strings.Fields(shared.Option("sentinel.conf", "tls-expected-peer-name "))
	for _, line := range hostplan.Directives(shared["sentinel.conf"]) {
		names = append(names, certname.CommentedMembers(line)...)
	}
	// apply has never seen the certificates that another tool delivers, so any names may be in use.
	isOurs := func(file string) bool {
		return shared.Option(file, "tls-cert-file ") == path.Join(ConfigRoot, d.Name, "tls.crt")
	}
	isDelivered := shared.DeliversCertificates() && isOurs("sentinel.conf") && isOurs("server.conf")
	if len(names) == 0 && !isDelivered {
		return nil
	}
	if d.Endpoint != "" {
		names = append(names, d.Endpoint)
	}
	return []byte(certname.MembersComment(slices.Concat(names, hosts)) + "\n")
}

// addNames makes the processes of a host verify names. The files of services name no other host, because a
// change of the hosts must not restart them.
func (d *deployment) addNames(files directory, host string) {
	for name, hosts := range map[string][]string{"sentinel.conf": {host}, "supervisor.conf": {host}, "profile": d.Hosts} {
		if files[name] != nil {
			files[name] = append(files[name], d.namesLine(hosts...)...)
		}
	}
}
