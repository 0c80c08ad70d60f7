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
	// DeclinedBy has the marks of an operator who has followed the release's other upgrade steps, and thus
	// has left out this optional one on purpose.
	DeclinedBy []string
}

// changes must describe every change of a template's directives, oldest first. Editions after 8 need no DeclinedBy,
// because their upgrades ask for no edit.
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

	{
		Edition: 8, File: "server.conf", Key: "tcp-keepalive",
		DeclinedBy: []string{`(?m)^user exporter .*\+cluster\|info`, `(?m)^user viewer .*\+sentinel\|slaves`},
	},
	{Edition: 8, File: "server.conf", Key: "user exporter", Grant: "+cluster|info"},
	{Edition: 8, File: "sentinel.conf", Key: "user viewer", Grant: "+sentinel|slaves"},

	{Edition: 9, File: "sentinel.conf", Key: "#gosentinel managed-by app", Requires: []string{"#gosentinel proxy app master NAME"}},
	{Edition: 9, File: "sentinel.conf", Key: "#gosentinel managed-by app", Requires: []string{"#gosentinel proxy app cluster NAME"}},
}
