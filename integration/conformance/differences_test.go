package conformance

import (
	"regexp"
	"slices"
	"strings"
)

// This file has every way in which a reply through the proxy may differ from the reference's.

// difference is a documented exception for the requests that name it.
type difference struct {
	name    string
	accepts func(got, want value) bool
}

var (
	unordered = &difference{"the order of elements is unspecified", func(got, want value) bool {
		return got.sorted().equal(want.sorted())
	}}
	clientID = &difference{"client IDs are the proxy's", func(got, want value) bool {
		return got.kind == ':' && want.kind == ':'
	}}
	// The session checks the elements when the scan is complete.
	scanPage = &difference{"cursors and the division into pages are the proxy's", func(got, want value) bool {
		return !want.failed() && got.kind == '*' && len(got.elems) == 2
	}}
	helloFields = &difference{"HELLO has the proxy's client ID", func(got, want value) bool {
		return withoutFields(got, "id").equal(withoutFields(want, "id"))
	}}
	helloOfNode = &difference{"HELLO has the role and mode of a replica or of one shard", func(got, want value) bool {
		return withoutFields(got, "id", "role", "mode").equal(withoutFields(want, "id", "role", "mode"))
	}}
	clientLines = &difference{"CLIENT INFO and LIST agree in the fields that describe the client", func(got, want value) bool {
		return got.kind == want.kind && !got.failed() && slices.Equal(clientFields.FindAllString(got.text, -1), clientFields.FindAllString(want.text, -1))
	}}
	clientFields = regexp.MustCompile(` (name|db|sub|psub|user)=\S*`)

	// The reference has no replica. It gets WAIT 0 0, which only checks the user's permission.
	oneReplica = &difference{"WAIT counts the replica", func(got, want value) bool {
		return !want.failed() && got.kind == ':' && got.text == "1"
	}}
	upToOneReplica = &difference{"WAIT with a timeout may not count the replica", func(got, want value) bool {
		return oneReplica.accepts(got, want) || !want.failed() && got.equal(want)
	}}
	localSubscribers = &difference{"PUBLISH counts only the subscribers of one server", func(got, want value) bool {
		return got.kind == ':' && want.kind == ':'
	}}
)

// restriction is an error for a request that the reference would execute.
func restriction(o op, prefix string) op {
	o.instead = notACommand.args
	return o.but(&difference{"the topology rejects it with " + prefix, func(got, _ value) bool {
		return got.failed() && strings.HasPrefix(got.text, prefix)
	}})
}

// notACommand replaces a request that was not executed. Like any rejected command, it makes a
// transaction fail.
var notACommand = cmd("NOT-EXECUTED")

func withoutFields(v value, names ...string) value {
	v.elems = slices.Clone(v.elems)
	for i := 0; i+1 < len(v.elems); i += 2 {
		if slices.Contains(names, v.elems[i].text) {
			v.elems[i+1] = value{}
		}
	}
	return v
}

// ownErrorTexts are errors that the proxy words itself. Servers word them differently from one
// version to the next, so only these parts must agree.
var ownErrorTexts = []struct{ got, want *regexp.Regexp }{
	{regexp.MustCompile(`^ERR (gosentinel: )?(unknown command|cannot route) `), regexp.MustCompile(`^ERR unknown (sub)?command `)},
	{regexp.MustCompile(`^ERR Can't execute '`), regexp.MustCompile(`^ERR Can't execute '`)},
	{regexp.MustCompile(`^ERR (MULTI calls|WATCH inside|Command not allowed inside)`), regexp.MustCompile(`^ERR Command '(multi|watch)' not allowed inside`)},
	// The proxy knows the arity of commands that an older server lacks.
	{regexp.MustCompile(`^ERR wrong number of arguments `), regexp.MustCompile(`^ERR unknown command `)},
}

// declined reports whether the proxy has refused a login that a server accepts. Outside database 0
// it needs SELECT to open connections for the new user.
func declined(o op, got value, c *client) bool {
	return c.db != "0" && slices.Contains(o.args, "noselect") && got.failed() && strings.HasPrefix(got.text, "NOPERM ")
}

// agrees reports whether got is an acceptable reply where the reference replied want.
func agrees(o op, got, want value) bool {
	if o.differs != nil && o.differs.accepts(got, want) {
		return true
	}
	if o.instead != nil && !want.failed() || slices.Equal(o.instead, notACommand.args) {
		return false // the reference has answered another question
	}
	if got.failed() && want.failed() {
		for _, text := range ownErrorTexts {
			if text.got.MatchString(got.text) && text.want.MatchString(want.text) {
				return true
			}
		}
	}
	return got.equal(want)
}

// deferredError accepts that an error which a server reports when it queues a command shows only
// at EXEC. The proxy has no server to ask in front of a cluster, or once the master has changed.
func deferredError(got, want value) bool {
	return want.failed() && (got.kind == '+' && got.text == "QUEUED" ||
		strings.HasPrefix(want.text, "EXECABORT ") && strings.HasPrefix(got.text, "EXECABORT Transaction discarded because of: "))
}

// The following are accepted only from the start of a switchover, and are counted.

// notExecuted matches the errors which promise that the request had no effect.
var notExecuted = regexp.MustCompile(`not executed$|^(EXECABORT Transaction discarded because of: )?(TRYAGAIN|CLUSTERDOWN|LOADING|MASTERDOWN|READONLY|MOVED|ASK) `)

// partlyExecuted ends such an error if it applies to only some keys of a write across slots.
const partlyExecuted = "; command partly executed"

// unconfirmed begins the error of a WAIT whose writes went to the previous master.
const unconfirmed = "ERR gosentinel: cannot confirm"

// excused reports whether got is a way in which a switchover may make a request fail.
func excused(o op, got value, c *client) bool {
	switch {
	case got.failed():
		return o.instead == nil && notExecuted.MatchString(got.text) || o.name() == "WAIT" && (notExecuted.MatchString(got.text) || strings.HasPrefix(got.text, unconfirmed))
	}
	return got.null && (o.mayYield && c.exposed || c.watching && o.name() == "EXEC")
}
