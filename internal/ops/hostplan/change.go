package hostplan

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"gosentinel/conf"
	"gosentinel/internal/wire/syntax"
)

// Directives returns the lines of a file that are not comments.
func Directives(text []byte) (lines []string) {
	for _, line := range syntax.Lines(string(text)) {
		line = strings.TrimSpace(line)
		isComment := strings.HasPrefix(line, "#") && !strings.HasPrefix(strings.ToLower(line), "#gosentinel")
		if line != "" && !isComment {
			lines = append(lines, line)
		}
	}
	return lines
}

var (
	secretSetting = regexp.MustCompile(`(?i)^((?:#gosentinel\s+(?:proxy\s+\S+\s+)?|sentinel\s+)?[^\s=]*(?:pas|auth|secret|token|key\b|rename|loadmodule|rclone_)[^\s=]*)[\s=].*`)
	publicRule    = regexp.MustCompile(`^(\(?[-+~&%].*|on|off|nopass|reset(pass|keys|channels|roles)?|role=[^>#]*|all(keys|channels|commands))$`)
)

// redact hides the values of a line that may be secret, including those of a mistyped directive.
func redact(line string) string {
	const hidden = "***"
	words, balanced := syntax.Words(line)
	switch {
	case !balanced:
		return strings.Fields(line)[0] + " " + hidden
	case len(words) < 2:
	case strings.EqualFold(words[0], "user"), strings.EqualFold(words[0], "role"), strings.Contains(line, ">"):
		for k := 2; k < len(words); k++ {
			if !publicRule.MatchString(words[k]) {
				words[k] = hidden
			}
		}
		line = strings.Join(words, " ")
	}
	line = secretSetting.ReplaceAllString(line, "$1 "+hidden)
	if strings.Contains(line, "://") {
		return syntax.Redact(line)
	}
	return line
}

// Difference returns the removed and the added directives, without secrets. The last line of a
// setting wins, so a line that is repeated or moved down counts as added.
func Difference(before, after []byte) []string {
	old := Directives(before)
	positions := map[string][]int{}
	for k, line := range old {
		positions[line] = append(positions[line], k)
	}
	var removed, added []string
	remove := func(lines []string) {
		for _, line := range lines {
			removed = append(removed, "- "+redact(line))
		}
	}
	next := 0 // the first old line that is neither kept nor removed yet
	for _, line := range Directives(after) {
		k, _ := slices.BinarySearch(positions[line], next)
		if k == len(positions[line]) {
			added = append(added, "+ "+redact(line))
			continue
		}
		remove(old[next:positions[line][k]])
		next = positions[line][k] + 1
	}
	remove(old[next:])
	return append(removed, added...)
}

// Describe says what changes, without secrets.
func (f Files) Describe(next Files) (lines []string) {
	for _, name := range f.Changed(next) {
		_, existed := f[name]
		_, exists := next[name]
		switch {
		case IsMetadata(name):
		case !existed:
			lines = append(lines, "add "+name)
		case !exists:
			lines = append(lines, "delete "+name)
		case path.Ext(name) == ".pass" && !accepts(next[name], f[name]):
			lines = append(lines, "change "+name+": the present password stops working")
		case isConfiguration(name):
			lines = append(lines, "change "+name)
			for _, line := range Difference(f[name], next[name]) {
				lines = append(lines, "  "+line)
			}
		default:
			lines = append(lines, "change "+name)
		}
	}
	return lines
}

func isConfiguration(name string) bool {
	if strings.HasPrefix(name, ScriptsDir) {
		return false
	}
	return slices.Contains([]string{".conf", ".env"}, path.Ext(name))
}

// Passwords returns the passwords in a file, or none if it is unusable. Programs send the first.
func Passwords(text []byte) []conf.Secret {
	passwords, _ := conf.ParseSecrets(conf.UserPassFile, text)
	return passwords
}

// accepts reports whether a program with one password file accepts a program with another.
func accepts(checker, sender []byte) bool {
	sent := Passwords(sender)
	return len(sent) == 0 || slices.Contains(Passwords(checker), sent[0])
}

// InternalPasswords are those with which the hosts log in to each other.
var InternalPasswords = []string{"hello.pass", "peer.pass", "replica.pass", "sentinel.pass", "server.pass"}

// Incompatibility says why a host with these files cannot work with one that has the next, or returns "".
//
// Rule: M-52.
func (f Files) Incompatibility(next Files) string {
	for _, name := range InternalPasswords {
		if !accepts(f[name], next[name]) || !accepts(next[name], f[name]) {
			return fmt.Sprintf("hosts with the old and the new %s would reject each other. Use the directory that created this group, "+
				"restore that file in it, and change the password with apply --rotate %s", name, strings.TrimSuffix(name, ".pass"))
		}
	}
	for _, name := range []string{"server.conf", "sentinel.conf"} {
		before, after := f.internalPort(name), next.internalPort(name)
		if before != after {
			return fmt.Sprintf("%s changes %s to %s, so old and new hosts could not reach each other. "+
				"Create another group and run gosentinel import or, for a cluster, restore a backup", name, before, after)
		}
	}
	return ""
}

// internalPort describes the port on which the other hosts reach the program that reads a file.
func (f Files) internalPort(name string) string {
	values := map[string]string{"port": "(unset)", "tls-port": "(unset)"}
	for _, line := range f.lines(name) {
		words, _ := syntax.Words(strings.ToLower(line))
		if len(words) == 2 {
			values[words[0]] = words[1]
		}
	}
	if values["tls-replication"] == "yes" {
		return "port " + values["tls-port"] + " with TLS"
	}
	return "port " + values["port"] + " without TLS"
}

// Restarts are the services of a host that must restart, or reload their files.
type Restarts struct {
	Server, Sentinel bool
	// Reload says that the Sentinel applies sentinel.conf while it runs.
	Reload bool `json:",omitempty"`
	// Consensus says that the reload changes the quorum or synchronous mode. Like a restart, that needs all hosts.
	Consensus bool `json:",omitempty"`
}

// Any reports whether a service restarts.
func (r Restarts) Any() bool { return r.Server || r.Sentinel }

// A running supervisor has discovered the Sentinels, so a changed list of hosts needs no restart.
var supervisorSeed = regexp.MustCompile(`^sentinel \S+:\d+$`)

// lines returns the directives of a file and of those that it includes, without a supervisor's seeds.
func (f Files) lines(name string) (lines []string) {
	for _, line := range slices.DeleteFunc(Directives(f[name]), supervisorSeed.MatchString) {
		lines = append(append(lines, line), f.namedBy("include", line)...)
	}
	return lines
}

// namedBy returns the directives of the files that a line names, if it has that keyword.
func (f Files) namedBy(keyword, line string) (lines []string) {
	words, _ := syntax.Words(line)
	if len(words) != 2 || !strings.EqualFold(words[0], keyword) {
		return nil
	}
	for _, other := range f.Names() {
		isNamed, _ := path.Match(path.Base(words[1]), path.Base(other))
		if isNamed {
			lines = append(lines, Directives(f[other])...)
		}
	}
	return lines
}

// sentinelLines counts the users of an ACL file as startup lines, because a reload leaves them alone.
func (f Files) sentinelLines() conf.Lines {
	all := f.lines("sentinel.conf")
	sorted := conf.ClassifyLines(all)
	for _, line := range all {
		sorted.Startup = append(sorted.Startup, f.namedBy("aclfile", line)...)
	}
	return sorted
}

// SentinelRestartReasons returns the changes that a running Sentinel cannot apply, without secrets.
func (f Files) SentinelRestartReasons(next Files) []string {
	text := func(files Files) []byte { return []byte(strings.Join(files.sentinelLines().Startup, "\n")) }
	reasons := Difference(text(f), text(next))
	if f.HasScripts() != next.HasScripts() {
		reasons = append(reasons, "the permission to run scripts")
	}
	return reasons
}

// Restarts leaves out server.conf, which only a server can judge.
//
// Rule: M-52.
func (f Files) Restarts(next Files) Restarts {
	differs := func(name string) bool { return !slices.Equal(f.lines(name), next.lines(name)) }
	r := Restarts{Server: differs("supervisor.conf") || differs("server.env"), Sentinel: len(f.SentinelRestartReasons(next)) > 0}
	if !r.Sentinel {
		before, after := f.sentinelLines(), next.sentinelLines()
		r.Reload, r.Consensus = !slices.Equal(before.Live, after.Live), !slices.Equal(before.Consensus(), after.Consensus())
	}
	return r
}

// HasScripts reports whether the Sentinel must be allowed to run programs.
func (f Files) HasScripts() bool {
	return slices.ContainsFunc(f.Names(), func(name string) bool { return strings.HasPrefix(name, ScriptsDir) })
}
