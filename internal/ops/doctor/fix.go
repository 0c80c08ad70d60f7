package doctor

import (
	"cmp"
	"slices"
	"strings"
	"unicode"

	"gosentinel/internal/wire/syntax"
)

// InstancePassword is the variable that holds the password for instances, for doctor and for its fixes.
const InstancePassword = "REDISCLI_INSTANCE_AUTH"

// Access is how suggested commands reach the nodes. It holds no password.
type Access struct {
	Client                     string   // the program; "" = redis-cli
	SentinelTLS, InstanceTLS   []string // its TLS options
	SentinelUser, InstanceUser string   // "" = default
}

// script is a fix. Each line is a shell command or a comment, so all of it can be pasted.
// A step that can lose data, or that needs a decision, belongs in a comment.
//
// Rule: O-74.
type script []string

// note is a comment. Text from a node cannot end it.
func note(text string) script {
	return script{"# " + strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return '?'
		}
		return r
	}, text)}
}

// steps joins scripts.
func steps(parts ...script) script { return slices.Concat(parts...) }

// disabled turns commands into indented comments, for the operator to run after a decision.
// Notes are not indented, so that the two can be told apart.
func (s script) disabled() (comments script) {
	for _, line := range s {
		if !strings.HasPrefix(line, "#") {
			line = "#   " + line
		}
		comments = append(comments, line)
	}
	return comments
}

// withVariable appends a secret, which the operator supplies in a shell variable, to a
// single command. If the variable is empty, the shell does not run the command.
func (s script) withVariable(prefix, name string) script {
	if prefix != "" {
		prefix = syntax.ShellWord(prefix)
	}
	return script{s[0] + " " + prefix + `"${` + name + `:?}"`}
}

// command is one shell command.
func command(words ...string) script {
	quoted := make([]string, len(words))
	for i, w := range words {
		quoted[i] = syntax.ShellWord(w)
	}
	return script{strings.Join(quoted, " ")}
}

func (l *look) client(address string, tls []string, user string, args []string) script {
	words := []string{cmp.Or(l.Access.Client, "redis-cli")}
	if host, port := split(address); strings.HasPrefix(address, "/") {
		words = append(words, "-s", address)
	} else {
		words = append(append(words, "-h", host, "-p", port), tls...)
	}
	if user != "" {
		words = append(words, "--user", user)
	}
	return command(append(words, args...)...)
}

// onSentinel sends a SENTINEL subcommand. redis-cli reads the password from REDISCLI_AUTH.
func (l *look) onSentinel(s *Sentinel, args ...string) script {
	return l.client(s.Address, l.Access.SentinelTLS, l.Access.SentinelUser, append([]string{"SENTINEL"}, args...))
}

// onInstance sends a command to a master or replica.
func (l *look) onInstance(i *Instance, args ...string) script {
	s := l.client(i.Address, l.Access.InstanceTLS, l.Access.InstanceUser, args)
	if i.NeedsPassword {
		s[0] = `REDISCLI_AUTH="${` + InstancePassword + `:-$REDISCLI_AUTH}" ` + s[0]
	}
	return s
}

// instance is what is known of the instance at an address, perhaps only the address.
func (l *look) instance(g group, address string) *Instance {
	for _, i := range g.instances {
		if l.same(i.Address, address) {
			return i
		}
	}
	return &Instance{Address: address}
}

// persist makes the run-time changes of an instance survive its restart.
func (l *look) persist(i *Instance) script {
	if l.isSupervised(i.Address) {
		return nil
	}
	if file, known := i.Info["config_file"]; known && file == "" {
		return note(i.Address + " has no configuration file: make the same change in its command line")
	}
	return l.onInstance(i, "CONFIG", "REWRITE")
}

// configSet changes a setting of an instance permanently.
func (l *look) configSet(i *Instance, name, value string) script {
	return steps(l.setOption(i, name, value), l.persist(i))
}

// grantAll gives Sentinel's user every permission that it needs, when they could not be tested.
func (l *look) grantAll(i *Instance) script {
	return steps(l.grant(i, i.User, i.Needs...), l.grantChannel(i, i.User, HelloRule))
}

// aclSave makes a change of an instance's users permanent.
func (l *look) aclSave(i *Instance) script {
	if l.isSupervised(i.Address) {
		return nil
	}
	switch file, known := i.Config["aclfile"]; {
	case !known:
		return steps(note("ACL SAVE fails harmlessly if the server has no aclfile"), l.onInstance(i, "ACL", "SAVE"), l.persist(i))
	case file != "":
		return l.onInstance(i, "ACL", "SAVE")
	}
	return l.persist(i)
}

// sentinelSet changes an option of a master, and says what to edit if that is not enough.
func (l *look) sentinelSet(s *Sentinel, master, option string, values ...string) script {
	master = l.target(master)
	return steps(l.onSentinel(s, append([]string{"SET", master, option}, values...)...), s.overridden(master, option))
}

// overridden warns about a run-time change that a restart would undo.
func (s *Sentinel) overridden(master, option string) script {
	if s.setting(master, option)["source"] != "command-line" {
		return nil
	}
	return note("also change " + option + " in the command line of " + s.Address + ", which wins at the next restart")
}

// sentinelSetAll gives an option one value on every Sentinel that monitors the group.
func (l *look) sentinelSetAll(g group, option, value string) (fix script) {
	for _, v := range g.views {
		if v.Fields[option] != value {
			fix = steps(fix, l.sentinelSet(v.at, g.name, option, value))
		}
	}
	return fix
}

// setAuthPass changes the password that a Sentinel sends to the instances of a master.
func (l *look) setAuthPass(s *Sentinel, master string) script {
	master = l.target(master)
	if s.setting(master, "auth-pass")["settable"] == "no" {
		return note("write the password to the auth-pass-file of " + master + " on " + s.Address)
	}
	return steps(l.onSentinel(s, "SET", master, "auth-pass").withVariable("", "AUTH_PASS"), s.overridden(master, "auth-pass"))
}

// forget drops a stale entry. gosentinel passes FORGET on to its peers, where a second one would fail.
//
// Rule: O-74.
func (l *look) forget(g group, v view, entry ...string) script {
	fix := l.onSentinel(v.at, append([]string{"FORGET", cmp.Or(v.Called, g.name)}, entry...)...)
	key := g.name + " " + strings.Join(entry, " ")
	if first, sent := l.forgetters[key]; sent {
		return steps(note("the FORGET for "+first+" also reaches this Sentinel; only if its reply says otherwise:"), fix.disabled())
	}
	l.forgetters[key] = v.at.Address
	return fix
}

// reset is Redis Sentinel's only way to drop a stale entry.
//
// Rule: O-74.
func (l *look) reset(v view) script {
	fix := steps(l.onSentinel(v.at, "RESET", syntax.LiteralPattern(v.Name)), command("sleep", "30"))
	if v.Fields.Down() {
		return steps(note("run this when the master is up again; without it, RESET loses the replicas permanently:"), fix.disabled())
	}
	return steps(note("RESET drops all replicas and peers of this master; the pause lets the Sentinel rediscover them before the next one is reset"), fix)
}
