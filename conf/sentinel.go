package conf

import (
	"errors"
	"io/fs"
	"slices"
	"strconv"

	"gosentinel/internal/wire/syntax"
)

// Messages of `sentinel` directives.
//
// Rule: 3.2 of the configuration rules, R-3.
const (
	msgUnrecognized  = "Unrecognized sentinel configuration statement."
	msgNoMaster      = "No such master with specified name."
	msgQuorum        = "Quorum must be 1 or greater."
	msgPort          = "Invalid port number."
	msgHost          = "Can't resolve instance hostname."
	msgMasterTwice   = "Duplicate master name."
	msgMasterName    = "Invalid master name."
	msgPeerTwice     = "Duplicate runid for sentinel."
	msgTime          = "negative or zero time parameter."
	msgTimeNegative  = "negative time parameter."
	msgMyID          = "Malformed Sentinel id in myid option."
	msgRenameTwice   = "Same command renamed multiple times with rename-command."
	msgYesNoDeny     = "Please specify yes or no for the deny-scripts-reconfig options."
	msgYesNoResolve  = "Please specify yes or no for the resolve-hostnames option."
	msgYesNoAnnounce = "Please specify yes or no for the announce-hostnames option."
)

// sentinelLine is a queued `sentinel` line, or a `#gosentinel` line about a master or a cluster. words
// begins with the sub-directive or the setting's name.
type sentinelLine struct {
	place
	words []string
	of    string // the name of the master, cluster or shard that it is about; "" = none
	pass  pass
	apply func(l *loader, words []string) (message string)
}

// Where the words of a `sentinel` line stand that say where an instance is.
const (
	wordSub = iota + 1
	wordMaster
	wordHost
	wordPort
	wordBehind // the quorum, or the run id
)

// pass is when a sub-directive is applied.
//
// Rule: C-52.
type pass uint8

const (
	passGlobal pass = iota
	passMonitor
	passShard // monitor lines of shards, whose cluster must be there
	passRest
	passes
)

// masterReader is a master being read, or a shard, with what was seen of it.
type masterReader struct {
	*Master
	options  optionReader // a shard has none
	replicas map[Endpoint]bool
	peers    map[string]Endpoint // by run id
}

// optionReader is the options of a master or a cluster being read.
type optionReader struct {
	*Options
	renames map[string]bool // by command in lower case
}

// subDirective is one `sentinel <name>` line. apply gets the words after the
// name and, if perMaster, the master that the first of them names, and returns
// an error message or "".
type subDirective struct {
	args      int
	pass      pass
	perMaster bool
	apply     func(l *loader, m *masterReader, args []string) string
}

var subDirectives = map[string]subDirective{
	"announce-ip":           {1, passGlobal, false, (*loader).setAnnounceIP},
	"announce-port":         {1, passGlobal, false, (*loader).setAnnouncePort},
	"deny-scripts-reconfig": {1, passGlobal, false, (*loader).setDenyScripts},
	"sentinel-user":         {1, passGlobal, false, (*loader).setSentinelUser},
	"sentinel-pass":         {1, passGlobal, false, (*loader).setSentinelPass},
	"current-epoch":         {1, passGlobal, false, (*loader).setCurrentEpoch},
	"myid":                  {1, passGlobal, false, (*loader).setMyID},
	"resolve-hostnames":     {1, passGlobal, false, (*loader).setResolve},
	"announce-hostnames":    {1, passGlobal, false, (*loader).setAnnounce},
	verifyHostnames:         {1, passGlobal, false, (*loader).setVerifyHostnames},

	"monitor": {4, passMonitor, false, (*loader).setMonitor},

	"state-config-file": {1, passRest, false, (*loader).setStateFile},
	"config-epoch":      {2, passRest, true, (*loader).setConfigEpoch},
	"leader-epoch":      {2, passRest, true, (*loader).setLeaderEpoch},
	"known-replica":     {3, passRest, true, (*loader).setReplica},
	"known-slave":       {3, passRest, true, (*loader).setReplica},
	"known-sentinel":    {4, passRest, true, (*loader).setPeer},
}

// applySentinel applies the queued lines and empties the queue.
//
// Rule: C-52.
func (l *loader) applySentinel() error {
	for p := range passes {
		for _, line := range l.sentinel {
			if line.pass != p {
				continue
			}
			l.begin(line.place)
			if k, ok := l.keyOf(line); ok {
				l.mention(k)
			}
			message := line.apply(l, line.words)
			if message != "" && (p == passMonitor || p == passShard) {
				l.all.failed(line.of)
			}
			if err := l.reject(line.place, message); err != nil {
				return err
			}
		}
	}
	l.sentinel = nil
	return nil
}

// queueSub queues the words behind `sentinel`.
func (l *loader) queueSub(words []string) {
	line := sentinelLine{place: l.here, words: words, pass: passRest, apply: (*loader).applySub}
	d, known := subDirectives[lower(words[0])]
	if known {
		line.pass = d.pass
	}
	if len(words) > 1 && (!known || d.perMaster || d.pass == passMonitor) {
		line.of = words[1]
	}
	l.sentinel = append(l.sentinel, line)
}

func (l *loader) applySub(words []string) string {
	name, args := lower(words[0]), words[1:]
	d, ok := subDirectives[name]
	if o := FindOption(name); o != nil && o.hasLine() {
		set := func(l *loader, m *masterReader, values []string) string { return o.load(l, &m.options, values) }
		d, ok = subDirective{1 + o.Values, passRest, true, set}, true
	}
	if name == "known-sentinel" && len(args) == d.args-1 {
		return "" // the old form, without run id
	}
	if !ok {
		l.about = word(wordSub)
		return msgUnrecognized
	}
	l.about = wordsFrom(wordMaster)
	if len(args) != d.args {
		return msgUnrecognized
	}
	if !areValidTexts(args) {
		return msgCharacter
	}
	args = l.withoutFractions(name, args)
	var m *masterReader
	if d.perMaster {
		if m = l.masters[args[0]]; m == nil && l.all.hasFailed(args[0]) {
			return "" // its monitor line is the problem
		}
		if m == nil {
			l.about = word(wordMaster)
			return msgNoMaster
		}
		l.about = wordsFrom(wordHost)
		args = args[1:]
	}
	return d.apply(l, m, args)
}

func areValidTexts(words []string) bool {
	return !slices.ContainsFunc(words, func(w string) bool { return !ValidText(w) })
}

func (l *loader) setAnnounceIP(_ *masterReader, args []string) string {
	if args[0] != "" && !ValidHost(args[0]) {
		l.warn(codeUnreadable, "WARNING: other Sentinels cannot parse hello messages with the announce-ip '"+args[0]+"'")
	}
	if syntax.IsUnspecified(args[0]) {
		l.warn(codeNoEffect, syntax.UnspecifiedAnnounceIP(args[0]))
	}
	if args[0] != "" || l.inState {
		l.cfg.State.AnnounceIP = args[0]
	}
	return ""
}

func (l *loader) setAnnouncePort(_ *masterReader, args []string) string {
	n, message := intIn(args[0], 0, maxPort)
	if message == "" {
		l.cfg.State.AnnouncePort = int(n)
	}
	return message
}

func (l *loader) setDenyScripts(_ *masterReader, args []string) string {
	return setYesNo(&l.cfg.State.DenyScriptsReconfig, args[0], msgYesNoDeny)
}

func (l *loader) setResolve(_ *masterReader, args []string) string {
	return setYesNo(&l.cfg.State.ResolveHostnames, args[0], msgYesNoResolve)
}

func (l *loader) setAnnounce(_ *masterReader, args []string) string {
	return setYesNo(&l.cfg.State.AnnounceHostnames, args[0], msgYesNoAnnounce)
}

func setYesNo(field *bool, word, message string) string {
	on, bad := parseBool(word)
	if bad != "" {
		return message
	}
	*field = on != 0
	return ""
}

func (l *loader) setSentinelUser(_ *masterReader, args []string) string {
	if args[0] != "" || l.inState {
		l.cfg.State.SentinelUser = args[0]
	}
	return ""
}

func (l *loader) setSentinelPass(_ *masterReader, args []string) string {
	if args[0] != "" || l.inState {
		l.cfg.State.SentinelPass = NewSecret(args[0])
	}
	return ""
}

func (l *loader) setCurrentEpoch(_ *masterReader, args []string) string {
	n, message := parseEpoch(args[0])
	l.cfg.State.CurrentEpoch = max(l.cfg.State.CurrentEpoch, n)
	return message
}

func (l *loader) setMyID(_ *masterReader, args []string) string {
	id := args[0]
	if !ValidRunID(id) {
		return msgMyID
	}
	l.cfg.State.MyID = id
	return ""
}

func (l *loader) setMonitor(_ *masterReader, args []string) string {
	name := args[0]
	if !ValidMasterName(name) {
		l.about = word(wordMaster)
		return msgMasterName
	}
	addr, quorum, message := l.watched(args[1:])
	if message != "" {
		return message
	}
	if l.masters[name] != nil || l.clusters[family(name)] != nil {
		l.about = word(wordMaster)
		return msgMasterTwice
	}
	if !FitsHello(name) {
		l.warn(codeUnreadable, "WARNING: other Sentinels cannot parse hello messages for master '"+name+"' because its name contains a comma")
	}
	l.addMaster(&Master{Name: name, Addr: addr, Options: DefaultOptions(quorum)})
	return ""
}

// watched reads the host, the port and the quorum of a line that begins to watch something.
func (l *loader) watched(args []string) (addr Endpoint, quorum int, message string) {
	n, message := intOr(args[2], 1, MaxNumber, msgQuorum)
	if message != "" {
		l.about = word(wordBehind)
		return addr, 0, message
	}
	addr, message = l.endpoint(args[0], args[1])
	return addr, int(n), message
}

func (l *loader) setStateFile(_ *masterReader, args []string) string {
	if l.inState {
		l.about = word(wordSub)
		return msgUnrecognized
	}
	l.mentionGlobal("state-config-file")
	l.cfg.State.StateFile = args[0]
	if args[0] != "" && syntax.Path(args[0], args[0]) == "" {
		// `no` turns the state file off, but earlier versions took it for a file name.
		if _, err := l.host.ReadState(l.absolute(args[0])); errors.Is(err, fs.ErrNotExist) {
			l.cfg.State.StateFile = ""
		}
	}
	return ""
}

func (l *loader) setConfigEpoch(m *masterReader, args []string) string {
	n, message := parseEpoch(args[0])
	if message == "" {
		m.ConfigEpoch = n
		l.cfg.State.CurrentEpoch = max(l.cfg.State.CurrentEpoch, n)
	}
	return message
}

func (l *loader) setLeaderEpoch(m *masterReader, args []string) string {
	n, message := parseEpoch(args[0])
	if message == "" {
		m.LeaderEpoch, m.HasLeaderEpoch = n, true
	}
	return message
}

// setReplica takes a replica. One that stands there twice counts once: 7.0.15
// leaves known-slave lines beside the known-replica lines that it writes.
//
// Rule: R-3, section 8 of the configuration rules.
func (l *loader) setReplica(m *masterReader, args []string) string {
	addr, message := l.endpoint(args[0], args[1])
	if message != "" {
		return message
	}
	if m.replicas[addr] {
		l.logTwice("Master "+m.Name, "replica "+addr.Host+" "+strconv.Itoa(addr.Port))
		return ""
	}
	m.replicas = add(m.replicas, addr)
	m.Replicas = append(m.Replicas, addr)
	return ""
}

// setPeer takes a Sentinel. The same line twice counts once; two addresses of
// one Sentinel are an error.
//
// Rule: R-3.
func (l *loader) setPeer(m *masterReader, args []string) string {
	addr, message := l.endpoint(args[0], args[1])
	if message != "" {
		return message
	}
	runID := args[2]
	switch known, twice := m.peers[runID]; {
	case twice && known == addr:
		l.logTwice("Master "+m.Name, "sentinel "+runID)
		return ""
	case twice:
		l.about = word(wordBehind)
		return msgPeerTwice
	case m.peers == nil:
		m.peers = map[string]Endpoint{}
	}
	m.peers[runID] = addr
	m.Sentinels = append(m.Sentinels, Peer{addr, runID})
	return ""
}

// logTwice says that a line is ignored since it says nothing new.
func (l *loader) logTwice(who, what string) {
	l.warn(codeTwice, who+" lists "+what+" twice; ignoring the duplicate")
}

// add puts a key into a set that may be nil.
func add[K comparable](set map[K]bool, key K) map[K]bool {
	if set == nil {
		set = map[K]bool{}
	}
	set[key] = true
	return set
}
