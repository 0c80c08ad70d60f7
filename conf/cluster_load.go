package conf

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// Messages of lines about clusters.
//
// Rule: CL-1, CL-2, CL-10.
const (
	msgClusterName  = "Invalid cluster name."
	msgClusterTwice = "Duplicate cluster name."
	msgShardName    = "Invalid shard name."
	msgShardTwice   = "Duplicate shard name."
	msgNoShard      = "No such shard with specified name."
	msgNotOfCluster = "This option does not apply to a cluster."
	msgNodeID       = "Invalid node id."
)

// clusterLines are the lines about clusters, `#gosentinel <name> <values>`: what applies
// the values, and returns an error message or "".
var clusterLines = map[string]func(l *loader, values []string) string{
	"cluster":      (*loader).setCluster,
	"cluster-seed": (*loader).setSeed,
	"cluster-set":  (*loader).setClusterOption,
	"shard":        (*loader).setShard,
}

// shardLines are what may stand behind `shard`: some `sentinel` lines, and known-node.
var shardLines = []string{"monitor", "config-epoch", "leader-epoch", "known-replica", "known-sentinel", "known-node"}

// clusterReader is a cluster being read, with what was seen of it.
type clusterReader struct {
	*Cluster
	options optionReader
	seeds   map[Endpoint]bool
}

// queueOwn queues a line of our own about a master, a cluster or a shard.
func (l *loader) queueOwn(words []string, apply func(l *loader, values []string) string) {
	line := sentinelLine{place: l.here, words: words, pass: passRest, apply: apply}
	if len(words) > 1 {
		line.of = words[1]
	}
	switch words[0] {
	case "cluster":
		line.pass = passMonitor
	case "shard":
		line.of = ""
		if len(words) > 2 {
			line.of = words[2]
		}
		if len(words) > 1 && lower(words[1]) == "monitor" {
			line.pass = passShard
		}
	}
	l.sentinel = append(l.sentinel, line)
}

// applyCluster applies one of clusterLines.
func (l *loader) applyCluster(words []string) string {
	l.about = wordsFrom(wordMaster)
	if !areValidTexts(words) {
		return msgCharacter
	}
	return clusterLines[words[0]](l, words[1:])
}

// setCluster takes a cluster, as setMonitor a master.
//
// Rule: CL-1, R-23.
func (l *loader) setCluster(values []string) string {
	if len(values) != 4 {
		return msgArgCount
	}
	name := values[0]
	if !ValidClusterName(name) {
		l.about = word(wordMaster)
		return msgClusterName
	}
	addr, quorum, message := l.watched(values[1:])
	if message == "" {
		message = l.canBeAsked(addr)
	}
	if message != "" {
		return message
	}
	if l.clusters[name] != nil || l.families[name] > 0 {
		l.about = word(wordMaster)
		return msgClusterTwice
	}
	l.addCluster(&Cluster{Name: name, Seeds: []Endpoint{addr}, Options: DefaultOptions(quorum)})
	l.clusters[name].seeds[addr] = true
	return ""
}

// setSeed takes one more address to ask at.
//
// Rule: CL-1.
func (l *loader) setSeed(values []string) string {
	if len(values) != 3 {
		return msgArgCount
	}
	c := l.clusterOf("cluster-seed", values[0])
	if c == nil {
		return ""
	}
	addr, message := l.endpoint(values[1], values[2])
	if message == "" {
		message = l.canBeAsked(addr)
	}
	switch {
	case message != "":
		return message
	case c.seeds[addr]:
		l.logTwice("Cluster "+c.Name, "seed "+addr.Host+" "+strconv.Itoa(addr.Port))
		return ""
	}
	c.seeds[addr] = true
	c.Seeds = append(c.Seeds, addr)
	return ""
}

// canBeAsked rejects a seed without a port. Elsewhere, port 0 means that connections are disabled.
func (l *loader) canBeAsked(seed Endpoint) string {
	if seed.Port > 0 {
		return ""
	}
	l.about = word(wordPort)
	return msgPort
}

// setClusterOption takes an option that the original has of masters.
//
// Rule: CL-2.
func (l *loader) setClusterOption(values []string) string {
	if len(values) < 2 {
		return msgArgCount
	}
	o := FindOption(values[1])
	l.about = word(wordHost)
	switch {
	case o == nil || !o.hasLine():
		return msgUnrecognized
	case !o.IsOf(OfClusters):
		return msgNotOfCluster
	}
	l.about = wordsFrom(wordPort)
	if len(values) != 2+o.Values {
		return msgArgCount
	}
	c := l.clusterOf("cluster-set", values[0])
	if c == nil {
		return ""
	}
	return o.load(l, &c.options, values[2:])
}

// setShard takes what the program itself has written of a shard, by the functions that
// take it of a master.
//
// Rule: CL-10.
func (l *loader) setShard(values []string) string {
	name := ""
	if len(values) > 0 {
		name = lower(values[0])
	}
	if !slices.Contains(shardLines, name) {
		l.about = word(wordMaster)
		return msgUnrecognized
	}
	d, args := subDirectives[name], values[1:]
	if name == "known-node" {
		d = subDirective{args: 2, apply: (*loader).setNode}
	}
	l.about = wordsFrom(wordHost)
	if len(args) != d.args {
		return msgArgCount
	}
	c := l.clusters[family(args[0])]
	if c == nil {
		l.warnOrphan(family(args[0]))
		return ""
	}
	message := ""
	switch m := l.shards[args[0]]; {
	case name == "monitor":
		message = l.monitorShard(c, args)
	case m != nil:
		message = d.apply(l, m, args[1:])
	case !l.all.hasFailed(args[0]):
		l.about = word(wordMaster)
		message = msgNoShard
	}
	l.about = l.about.next() // these lines have one word more
	return message
}

// monitorShard takes a shard. Its quorum is that of the cluster, whatever the line says.
func (l *loader) monitorShard(c *clusterReader, args []string) string {
	name := args[0]
	if _, label, _ := strings.Cut(name, "/"); !ValidLabel(label) {
		l.about = word(wordMaster)
		return msgShardName
	}
	addr, _, message := l.watched(args[1:])
	if message != "" {
		return message
	}
	if l.shards[name] != nil {
		l.about = word(wordMaster)
		return msgShardTwice
	}
	m := &Master{Name: name, Addr: addr}
	c.Shards = append(c.Shards, m)
	l.shards[name] = &masterReader{Master: m}
	return ""
}

// setNode takes the id of a node of a shard.
//
// Rule: CL-10.
func (l *loader) setNode(m *masterReader, args []string) string {
	if !ValidRunID(args[0]) { // they look alike
		l.about = word(wordHost)
		return msgNodeID
	}
	if !slices.Contains(m.Nodes, args[0]) {
		m.Nodes = append(m.Nodes, args[0])
	}
	return ""
}

// clusterOf is the cluster that a line names. Without it the line is kept, and has no effect.
func (l *loader) clusterOf(setting, name string) *clusterReader {
	c := l.clusters[name]
	if c == nil {
		l.warnUnwatched(setting, name, "cluster")
	}
	return c
}

// warnUnwatched tells of a line of our own that names what is not watched.
func (l *loader) warnUnwatched(setting, name, kind string) {
	if !l.all.hasFailed(name) {
		l.warn(codeNoSuch, ownPrefix+" "+setting+" "+name+": no such "+kind+", ignored")
	}
	l.cfg.State.Unwatched = append(l.cfg.State.Unwatched, name)
}

// warnOrphan tells once of the shards of a cluster that is not watched: a rewrite drops them.
func (l *loader) warnOrphan(cluster string) {
	if !l.orphans[cluster] && !l.all.hasFailed(cluster) {
		l.warn(codeNoSuch, ownPrefix+" shard "+cluster+"/...: no such cluster, ignored")
	}
	l.orphans = add(l.orphans, cluster)
}

// setOwnOption takes an option of our own for the master or the cluster that it names. The
// line of one that has no meaning there is kept, and has no effect.
//
// Rule: docs/how-it-works.md, settings; CL-2.
func (l *loader) setOwnOption(words []string) string {
	l.about = wordsFrom(wordMaster)
	if !areValidTexts(words) {
		return msgCharacter
	}
	o, name := FindOption(words[0]), words[1]
	m, c, setting := l.masters[name], l.clusters[name], o.Name[len(ownOption):]
	l.about = wordsFrom(wordHost)
	switch {
	case m != nil && o.IsOf(OfMasters):
		return cmp.Or(o.load(l, &m.options, words[2:]), m.options.Conflict())
	case c != nil && o.IsOf(OfClusters):
		return o.load(l, &c.options, words[2:])
	case m != nil:
		l.warn(codeNoSuch, ownPrefix+" "+setting+" "+name+": does not apply to a master, ignored")
	case c != nil:
		l.warn(codeNoSuch, ownPrefix+" "+setting+" "+name+": does not apply to a cluster, ignored")
	case o.Of == OfClusters:
		l.warnUnwatched(setting, name, "cluster")
	default:
		l.warnUnwatched(setting, name, "master")
	}
	return ""
}
