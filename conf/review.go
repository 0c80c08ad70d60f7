package conf

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// slowestGoodPing is below what a down-after-milliseconds takes a hiccup for a death: a
// fork, a slow command or a busy host keep a healthy instance silent for as long.
const slowestGoodPing = 500 * time.Millisecond

// acting are the general directives that do something in a Sentinel.
//
// Rule: C-66.
var acting = strings.Fields(`acl-pubsub-default aclfile acllog-max-len always-show-logo bind bind-source-addr bio_cpulist client-output-buffer-limit
	client-query-buffer-limit crash-log-enabled crash-memcheck-enabled daemonize databases dir disable-thp hz ignore-warnings
	io-threads io-threads-do-reads jemalloc-bg-thread logfile loglevel maxclients maxmemory maxmemory-clients oom-score-adj
	oom-score-adj-values pidfile port proc-title-template protected-mode proto-max-bulk-len requirepass server_cpulist set-proc-title
	socket-mark-id supervised syslog-enabled syslog-facility syslog-ident tcp-backlog tcp-keepalive timeout tls-auth-clients
	tls-ca-cert-dir tls-ca-cert-file tls-cert-file tls-ciphers tls-ciphersuites tls-client-cert-file tls-client-key-file
	tls-client-key-file-pass tls-cluster tls-dh-params-file tls-key-file tls-key-file-pass tls-port tls-prefer-server-ciphers
	tls-protocols tls-replication tls-session-cache-size tls-session-cache-timeout tls-session-caching unixsocket unixsocketperm
	use-exit-on-panic watchdog-period unixsocketgroup locale-collate log-format log-timestamp-format
	tls-auth-clients-user tls-auto-reload-interval tls-expected-peer-name tls-groups tls-alt-cert-file tls-alt-key-file tls-alt-key-file-pass`)

// stated is a good or bad line with its words, the first in lower case.
type stated struct {
	place
	words []string
}

// reviewer looks for what loads and is probably not meant.
type reviewer struct {
	*Report
	stated []stated
	begins map[string]place // the last one that begins with these words; see find
	state  *State
}

// reviews are the warnings, each judged by a function of the configuration alone.
//
// Rule: O-75.
var reviews = []func(r *reviewer){
	(*reviewer).twice, (*reviewer).inert, (*reviewer).quorums, (*reviewer).times, (*reviewer).durations, (*reviewer).logins,
	(*reviewer).door, (*reviewer).names, (*reviewer).unsavedNames, (*reviewer).sameAddress, (*reviewer).sameCluster, (*reviewer).known, (*reviewer).forgetAfter,
}

// review adds the warnings.
func (r *Report) review() {
	v := &reviewer{Report: r, state: &r.Config.State, begins: map[string]place{}}
	for _, p := range r.lines {
		text := p.text()
		if text == "" || text[0] == '#' && !isOwn(text) {
			continue
		}
		if words, ok := splitWords(text); ok && len(words) > 0 {
			words[0] = lower(words[0])
			v.stated = append(v.stated, stated{p, words})
			key := ""
			for _, w := range words[:min(len(words), maxFound)] {
				key += lower(w) + "\n"
				v.begins[key] = p
			}
		}
	}
	for _, look := range reviews {
		look(v)
	}
}

// warn adds a warning about words of a line.
func (r *reviewer) warn(at place, about aim, code, hint, format string, args ...any) {
	if len(r.Problems) >= maxProblems {
		return
	}
	p := Problem{File: at.file, Line: at.n, Severity: IsWarning, Code: code, Message: fmt.Sprintf(format, args...), Hint: hint}
	if at.n > 0 {
		p.Text = strings.TrimRight(at.raw, blanks)
		p.Column, p.EndColumn = about.columns(at.raw)
	}
	p.mask()
	r.Problems = append(r.Problems, p)
}

// maxFound is how many words of a line it can be found by.
const maxFound = 4

// find is the last line that begins with these words, the place of no line if there is none.
func (r *reviewer) find(words ...string) place {
	return r.begins[lower(strings.Join(words, "\n"))+"\n"]
}

// twice tells of lines that a later one of the same file overrides.
func (r *reviewer) twice() {
	last := map[string]int{}
	for i, s := range r.stated {
		key := overrides(s.words)
		if key == "" {
			continue
		}
		key = s.file + "\n" + key
		if k, again := last[key]; again {
			r.warn(r.stated[k].place, aim{}, "given-twice", "keep only one of the lines", "this setting is overridden by line %d", s.n)
		}
		last[key] = i
	}
}

// overrides is what lines have in common of which the last one wins; "" if all count, or a
// second one is an error.
func overrides(words []string) string {
	if i, ok := index[words[0]]; ok {
		if k := table[i].kind; k == kindSave || k == kindOutputLimits {
			return ""
		}
		return table[i].name
	}
	if len(words) < 2 {
		return ""
	}
	name := lower(words[1])
	switch {
	case words[0] == ownPrefix && name == "cluster-set" && len(words) > 3:
		return overrides([]string{"sentinel", words[3], "cluster " + words[2]})
	case words[0] == ownPrefix:
		name = ownOption + name
	}
	if o := FindOption(name); o != nil && len(words) > 2 {
		if o.form == anyLines || o.form == noLine {
			return ""
		}
		return o.Name + " " + words[2]
	}
	d, ok := subDirectives[name]
	if !ok || d.pass != passGlobal || words[0] != "sentinel" || name == "current-epoch" {
		return ""
	}
	return "sentinel " + name
}

// inert tells of directives that are meant for an instance.
func (r *reviewer) inert() {
	for _, s := range r.stated {
		i, ok := index[s.words[0]]
		if !ok {
			continue
		}
		name := table[i].name
		switch name {
		case "replicaof", "appendonly", "cluster-enabled": // the loader warns of them
			continue
		case "latency-tracking-info-percentiles": // each rewrite puts it there
			continue
		}
		if !slices.Contains(acting, name) {
			r.warn(s.place, word(0), codeNoEffect, "move it to the Redis server's redis.conf", "'%s' has no effect in a Sentinel", s.words[0])
		}
	}
}

// quorums tells of numbers that no outage would reach, or that one Sentinel reaches alone.
func (r *reviewer) quorums() {
	for _, s := range r.subjects() {
		at, all := r.find(s.line...), s.peers+1
		switch {
		case all > 1 && s.Quorum > all:
			r.warn(at, word(wordBehind), "quorum-too-high", fmt.Sprintf("set the quorum to %d, a majority of the Sentinels", all/2+1),
				"%s can never reach ODOWN: the quorum is %d, but the file lists only %d Sentinels, including this one", s.one, s.Quorum, all)
		case s.Quorum == 1:
			r.warn(at, word(wordBehind), "quorum-one", "run three Sentinels with a quorum of 2",
				"with a quorum of 1, a single Sentinel can declare %s down", s.one)
		}
	}
}

// times tells of masters that are given up too soon.
func (r *reviewer) times() {
	for _, s := range r.subjects() {
		if s.DownAfter < slowestGoodPing {
			at, value := r.option(s, "down-after-milliseconds")
			r.warn(at, value, "down-after-short", "use 1000 or more, unless you have measured the master's worst-case latency", "a master that is busy for only %s will be failed over", s.DownAfter)
		}
		if s.UnreachableAfter > 0 && s.UnreachableAfter >= s.DownAfter {
			at, value := r.option(s, "gosentinel-unreachable-after")
			r.warn(at, value, "ineffective-setting", "shorten or remove it", "unreachable-after has no effect, because it is not shorter than down-after-milliseconds")
		}
	}
}
