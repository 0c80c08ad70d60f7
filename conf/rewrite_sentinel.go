package conf

import (
	"bytes"
	"strconv"

	"gosentinel/internal/wire/resp"
)

// claim marks the lines that a rewrite manages: those that it does not place again are dropped.
func (r *rewriter) claim() {
	for sub := range subDirectives { // order does not matter
		if sub != "state-config-file" {
			r.done(slotKey{"sentinel", sub})
		}
	}
	for i := range options {
		if o := &options[i]; o.form != noLine {
			r.done(o.key(OfMasters))
			r.done(o.key(OfClusters))
		}
	}
	for _, sub := range shardLines {
		r.done(slotKey{ownPrefix, ofShard + sub})
	}
	r.done(slotKey{ownPrefix, "cluster"})
	r.done(slotKey{ownPrefix, "cluster-seed"})
	r.done(slotKey{ownPrefix, ownLeases})
}

// identity places what the Sentinel must remember about itself.
func (r *rewriter) identity(s *State) {
	if s.Leases {
		r.own(ownLeases).word("yes").end()
	}
	if s.MyID != "" {
		r.sub("myid", true).word(s.MyID).end()
	}
}

// sentinel places all `sentinel` lines of a config file.
//
// Rule: 6.4 of the configuration rules, C-101.
func (r *rewriter) sentinel(s *State) {
	r.identity(s)
	r.sub("deny-scripts-reconfig", !s.DenyScriptsReconfig).word(yesNo(s.DenyScriptsReconfig)).end()
	r.sub("resolve-hostnames", s.ResolveHostnames).word(yesNo(s.ResolveHostnames)).end()
	r.sub("announce-hostnames", s.AnnounceHostnames).word(yesNo(s.AnnounceHostnames)).end()
	for _, m := range s.Masters {
		r.master(m)
	}
	for _, c := range s.Clusters {
		r.cluster(c)
	}
	r.sub("current-epoch", true).uint(s.CurrentEpoch).end()
	if s.VerifyHostnames != "" {
		r.sub(verifyHostnames, true).word(s.VerifyHostnames).end()
	}
	if s.AnnounceIP != "" {
		r.sub("announce-ip", true).quoted(s.AnnounceIP).end()
	}
	if s.AnnouncePort != 0 {
		r.sub("announce-port", true).int(s.AnnouncePort).end()
	}
	if s.SentinelUser != "" {
		r.sub("sentinel-user", true).word(s.SentinelUser).end()
	}
	if pass := s.SentinelPass.Reveal(); pass != "" {
		r.sub("sentinel-pass", true).word(pass).end()
	}
}

// master places the lines of one master.
func (r *rewriter) master(m *Master) {
	r.monitor("", m, m.Quorum)
	r.options(OfMasters, m.Name, &m.Options, false)
	r.known("", m)
	r.options(OfMasters, m.Name, &m.Options, true)
}

// cluster places the lines of one cluster.
//
// Rule: CL-1, CL-2, CL-10.
func (r *rewriter) cluster(c *Cluster) {
	r.seeds(c)
	r.options(OfClusters, c.Name, &c.Options, false)
	r.options(OfClusters, c.Name, &c.Options, true)
	r.shards(c)
}

func (r *rewriter) seeds(c *Cluster) {
	for i, seed := range c.Seeds {
		if i == 0 {
			r.own("cluster").word(c.Name).endpoint(seed).int(c.Quorum).end()
			continue
		}
		r.own("cluster-seed").word(c.Name).endpoint(seed).end()
	}
}

func (r *rewriter) shards(c *Cluster) {
	for _, m := range c.Shards {
		r.monitor(ofShard, m, c.Quorum)
		r.known(ofShard, m)
	}
}

// ofShard stands in the lines of a shard before what a master has behind `sentinel`.
const ofShard = "shard "

// monitor places the line that a master begins with, or a shard.
func (r *rewriter) monitor(of string, m *Master, quorum int) {
	r.about(of, "monitor").word(m.Name).endpoint(m.Addr).int(quorum).end()
}

// known places what was learned of a master, or of a shard.
func (r *rewriter) known(of string, m *Master) {
	r.about(of, "config-epoch").word(m.Name).uint(m.ConfigEpoch).end()
	r.about(of, "leader-epoch").word(m.Name).uint(m.LeaderEpoch).end()
	for _, addr := range m.Replicas {
		r.about(of, "known-replica").word(m.Name).endpoint(addr).end()
	}
	for _, id := range m.Nodes {
		r.about(of, "known-node").word(m.Name).word(id).end()
	}
	for _, p := range m.Sentinels {
		if p.RunID != "" {
			r.about(of, "known-sentinel").word(m.Name).endpoint(p.Addr).word(p.RunID).end()
		}
	}
}

// options places the lines of options, those of which there may be several and
// our own behind the others.
func (r *rewriter) options(kind Scope, name string, set *Options, behind bool) {
	for i := range options {
		o := &options[i]
		if behind != (o.form == anyLines || o.isOwn()) || o.form == noLine || !o.IsOf(kind) || !o.isSet(set) {
			continue
		}
		r.values = o.append(r.values[:0], set, resp.AppendWord)
		for values := range bytes.SplitSeq(r.values, []byte("\n")) {
			l := r.option(o, kind, name)
			l.text = append(append(l.text, ' '), values...)
			l.end()
		}
	}
}

// option begins a line of an option, up to its values.
func (r *rewriter) option(o *Option, kind Scope, name string) *subLine {
	key := o.key(kind)
	switch {
	case kind == OfClusters && !o.isOwn():
		return r.begin(key, "cluster-set", true).word(name).word(o.Name)
	case r.aliases && o.Alias != "":
		return r.begin(key, o.Alias, true).word(name)
	}
	return r.begin(key, key.sub, true).word(name)
}

// subLine is a `sentinel` line being written.
type subLine struct {
	r      *rewriter
	key    slotKey
	forced bool
	text   []byte
}

// sub begins a line of a sub-directive.
func (r *rewriter) sub(name string, forced bool) *subLine {
	return r.begin(slotKey{"sentinel", name}, name, forced)
}

// own begins a line of our own.
func (r *rewriter) own(name string) *subLine { return r.begin(slotKey{ownPrefix, name}, name, true) }

// about begins a `sentinel` line of a master, or what stands for it of a shard.
func (r *rewriter) about(of, name string) *subLine {
	if of == "" {
		return r.sub(name, true)
	}
	return r.own(of + name)
}

// begin begins a line of a key, whose second word is name.
func (r *rewriter) begin(key slotKey, name string, forced bool) *subLine {
	l := &r.line
	l.r, l.key, l.forced = r, key, forced
	l.text = append(append(append(l.text[:0], key.name...), ' '), name...)
	return l
}

// word adds an argument, escaped if need be.
func (l *subLine) word(s string) *subLine {
	l.text = resp.AppendWord(append(l.text, ' '), s)
	return l
}

// words adds arguments that are already escaped.
func (l *subLine) words(s string) *subLine {
	l.text = append(append(l.text, ' '), s...)
	return l
}

// quoted adds an argument in the escaped form.
func (l *subLine) quoted(s string) *subLine {
	l.text = resp.AppendQuoted(append(l.text, ' '), s)
	return l
}

func (l *subLine) int(n int) *subLine {
	l.text = strconv.AppendInt(append(l.text, ' '), int64(n), 10)
	return l
}

func (l *subLine) uint(n uint64) *subLine {
	l.text = strconv.AppendUint(append(l.text, ' '), n, 10)
	return l
}

func (l *subLine) endpoint(e Endpoint) *subLine { return l.word(e.Host).int(e.Port) }

// end places the line.
func (l *subLine) end() { l.r.place(l.key, string(l.text), l.forced) }
