package defaults

// Change is one difference between an edition of the templates and the edition before. It applies to the
// files of earlier editions. New values come from the current template, so a change does nothing in a kind
// of group whose template lacks the line. NAME stands for the group's name.
type Change struct {
	Edition Edition
	File    string
	// Key is the start of the line, up to its value. Without Old and Grant, the change adds that line.
	Key string
	// Old is the former default value. The template's line replaces it, or it is withdrawn if the template has none.
	Old string
	// Grant has the rules that the user named by Key gains.
	Grant string
	// Requires has the settings, each with a value of one word, without which the change is not safe.
	Requires []string
	// Follows is the key of a line without which the added line would be an error.
	Follows string
	// OpensPort says that the change admits clients without a certificate, so every user must have a password.
	OpensPort bool
}

// changes must describe every change of a template's directives, oldest first. The exception is the tcp-keepalive
// of edition 8, which stays because that edition's HAProxy needs it.
//
// Rule: M-51, M-68.
var changes = []Change{
	{Edition: 4, File: "server.conf", Key: "repl-diskless-sync-delay", Old: "0"},
	{Edition: 4, File: "server.conf", Key: "repl-backlog-size", Old: "64mb"},
	{Edition: 4, File: "server.conf", Key: "user default", Grant: "~* &* +@all"},
	{Edition: 4, File: "server.conf", Key: "user app", Grant: "+client|list"},
	{Edition: 4, File: "server.conf", Key: "user exporter"},
	{Edition: 4, File: "server.conf", Key: "user replica", Grant: "+sync"},
	{Edition: 4, File: "server.conf", Key: "user sentinel", Grant: "+config|get"},
	{Edition: 4, File: "sentinel.conf", Key: "#gosentinel http-metrics"},

	{Edition: 5, File: "sentinel.conf", Key: "#gosentinel refuse-when-isolated app", Requires: []string{"#gosentinel proxy app master NAME"}},
	{Edition: 5, File: "sentinel.conf", Key: "user viewer", Grant: "+sentinel|cluster"},
	{Edition: 5, File: "supervisor.conf", Key: "journal", Requires: []string{"appendonly yes"}},

	{Edition: 6, File: "sentinel.conf", Key: "#gosentinel wait-for-master NAME"},

	{Edition: 7, File: "server.conf", Key: "user sentinel", Grant: "+client|list"},
	{Edition: 7, File: "sentinel.conf", Key: "client-query-buffer-limit"},
	// Edition 7 also added unreachable-after, which is never supplied. It loses writes without synchronous mode and
	// overrides a longer timeout, and the files show neither if the operator has used config set.

	{Edition: 8, File: "server.conf", Key: "user exporter", Grant: "+cluster|info"},
	{Edition: 8, File: "sentinel.conf", Key: "user viewer", Grant: "+sentinel|slaves"},

	{Edition: 9, File: "sentinel.conf", Key: "#gosentinel managed-by app", Requires: []string{"#gosentinel proxy app master NAME"}},
	{Edition: 9, File: "sentinel.conf", Key: "#gosentinel managed-by app", Requires: []string{"#gosentinel proxy app cluster NAME"}},
	{Edition: 9, File: "server.conf", Key: "user local-proxy"},
	{Edition: 9, File: "sentinel.conf", Key: "user local-proxy"},
	{Edition: 9, File: "sentinel.conf", Key: "#gosentinel user-pass-file local-proxy", Follows: "user local-proxy"},
	{Edition: 9, File: "server.conf", Key: "tls-auth-clients", OpensPort: true},
	{Edition: 9, File: "server.conf", Key: "user app", Grant: "+cluster|slots +cluster|shards +cluster|nodes +cluster|info"},
	{Edition: 9, File: "sentinel.conf", Key: "user peer", Grant: "+sentinel|history"},
}
