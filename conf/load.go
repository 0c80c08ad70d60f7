package conf

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/wire/acl"
	"gosentinel/internal/wire/syntax"
)

// maxIncludes is how many included files one configuration may have: far more
// than anyone has, and few enough to stop files that include each other.
const maxIncludes = 1000

// maxIncludeDepth is how deep includes may nest.
const maxIncludeDepth = 32

// Bounds of hz.
//
// Rule: C-24.
const (
	minHz = 1
	maxHz = 500
)

// Config is what Load read.
type Config struct {
	File     string // Input.File: what INFO shows and what is rewritten; "" = none
	Settings Settings
	State    State
	// Values are all general directives, for Rewrite.
	Values Values
	// Users are the `user` and `role` lines, checked, to be applied by the caller.
	Users *acl.Declarations
	// Proxies are the lines `#gosentinel proxy`, in order. The caller checks them.
	Proxies []ProxyLine
	// Log is to be logged, in order, once the logger is up; also after an error.
	Log []LogLine
	// Saved describes the state file, if there is one.
	Saved SavedState

	lines []string // stripped, including those of includes and options; see NewReload

	redundantDefaultUser bool // the main file's `user default` line only repeats requirepass
}

// Default is the configuration of an empty file, before any host is asked: Dir
// is "".
func Default() *Config {
	cfg := &Config{Users: &acl.Declarations{}, State: State{DenyScriptsReconfig: true}}
	cfg.apply(slices.Clone(sentinelDefaults))
	return cfg
}

// Load reads the config file, standard input and the options, in this order
// (C-1), applies every line and gives the result. Whatever the error, the
// Config is not nil and holds what was read before it, so that the caller knows
// the log file. Errors are *FatalError, for stderr, or *OpenError, for the log.
// Of a Config given with an error only Settings and Log may be used. A directory
// as main file reads as empty; the caller refuses it (C-48).
//
// Rule: C-1 to C-32, C-52, R-23.
func Load(host Host, checks Checks, in Input) (*Config, error) {
	l := newLoader(host, checks, in)
	err := l.load(in)
	l.cfg.apply(l.vals)
	return l.cfg, err
}

func newLoader(host Host, checks Checks, in Input) *loader {
	l := &loader{host: host, checks: checks, cfg: Default(), vals: slices.Clone(sentinelDefaults),
		masters: map[string]*masterReader{}, families: map[string]int{}, clusters: map[string]*clusterReader{}, shards: map[string]*masterReader{}}
	l.userFiles = map[settingKey]string{}
	l.origins = &origins{file: layer{}, args: layer{}, shadowed: layer{}, sources: map[string]Source{}}
	l.mentions = map[settingKey]mention{}
	l.cfg.File, l.cfg.Values.origins = in.File, l.origins
	return l
}

// loader is the state of one Load.
type loader struct {
	host   Host
	checks Checks
	cfg    *Config
	vals   []value // as table

	sentinel           []sentinelLine
	defaultLine        []string        // the words of the last `user default` line
	outsideDefaultLine []string        // the same, of included files and the command line
	renamed            map[string]bool // by rename-command: true = a new name, false = a name gone
	ignored            []string        // directives whose warning was given

	unknowns    int // lines with an unknown directive
	optionsFrom int // the line of the main text at which command-line options begin
	warnedCR    bool
	decoded     []string              // the files that had a byte order mark
	ownLines    []place               // the #gosentinel lines, for warnUnmatched
	userFiles   map[settingKey]string // the file that declares each user and role

	origins  *origins
	mentions map[settingKey]mention // by keys without an entry
	modified time.Time              // of the newest file read

	depth, included int
	budget          budget

	masters  map[string]*masterReader
	families map[string]int // how many masters have a name with this first part
	clusters map[string]*clusterReader
	shards   map[string]*masterReader // by <cluster>/<label>
	orphans  map[string]bool          // clusters that only `shard` lines name
	inState  bool                     // the lines applied are those of the state file

	here  place  // the line that is applied
	about aim    // which of its words a message is about
	all   *notes // where problems go of which Check wants all; nil in Load
}

func (l *loader) log(level byte, text string) {
	l.cfg.Log = append(l.cfg.Log, LogLine{Level: level, Text: text})
}

// warn logs a warning of our own; the code is that of Problem.
func (l *loader) warn(code, text string) {
	l.all.warn(l.here, code, text)
	l.cfg.Log = append(l.cfg.Log, LogLine{Level: '#', Text: text, Ours: true})
}

func (l *loader) load(in Input) error {
	if in.Args.Stdin {
		l.log('*', "Reading config from stdin")
	}
	var text []byte
	if in.File != "" {
		var err error
		if text, err = l.read(in.File); err != nil {
			return l.fail(err)
		}
	}
	if in.Args.Stdin {
		if err := l.budget.spend(in.Stdin); err != nil {
			return l.fail(&OpenError{"-", err})
		}
		text = append(text, l.decode("", in.Stdin)...)
	}
	text = append(text, '\n')
	l.optionsFrom = bytes.Count(text, []byte("\n")) + 1
	text = append(text, in.Args.Text...)
	if err := l.text("", string(text)); err != nil {
		return err
	}
	dir := &l.vals[index["dir"]]
	dir.text = l.host.Getwd()
	l.settleRequirePass()
	if err := l.applySentinel(); err != nil {
		return err
	}
	l.settle()
	if err := l.stateFile(); err != nil {
		return err
	}
	if err := l.checkExternal(); err != nil {
		return err
	}
	l.warnUnmatched(l.ownLines)
	return l.readSecretFiles(l.cfg.State.SecretFiles)
}

// read gives the content of a file, or of all that match a pattern.
//
// Rule: C-26, C-27, C-129.
func (l *loader) read(name string) ([]byte, error) {
	names := []string{name}
	if strings.ContainsAny(name, "*?[") {
		names = l.host.Glob(name)
	}
	var text []byte
	for _, n := range names {
		if err := l.budget.exceeded(); err != nil { // Check continues after an error
			return nil, &OpenError{n, err}
		}
		content, err := l.host.ReadFile(n)
		if err == nil {
			err = l.budget.spend(content)
		}
		if err != nil {
			return nil, &OpenError{n, err}
		}
		l.noteModified(n)
		text = append(text, l.decode(n, content)...)
	}
	return text, nil
}

// decode remembers the files with a byte order mark, because Redis Sentinel cannot read them.
func (l *loader) decode(name string, content []byte) []byte {
	text := syntax.Decode(content)
	if !bytes.Equal(text, content) {
		l.decoded = append(l.decoded, name)
	}
	return text
}

// text applies all lines of one text, the main one or an included one, which has a
// name. Lines of `sentinel` are queued.
func (l *loader) text(file, text string) error {
	n := 0
	for raw := range strings.SplitSeq(text, "\n") {
		n++
		p := place{file, n, raw}
		l.begin(p)
		l.all.line(p)
		l.cfg.lines = append(l.cfg.lines, p.text())
		l.warnCarriageReturn()
		message, err := l.line(p.text())
		if err != nil {
			return err
		}
		if err := l.reject(p, message); err != nil {
			return err
		}
	}
	return l.afterText(file)
}

// afterText makes the checks that follow each text.
//
// Rule: C-24.
func (l *loader) afterText(file string) error {
	whole := func(message string) error { return l.fail(&FatalError{File: file, Message: message}) }
	if logFile := l.vals[index["logfile"]].text; logFile != "" {
		if err := l.host.TryLog(logFile); err != nil {
			if err := whole("Can't open the log file: " + err.Error()); err != nil {
				return err
			}
		}
	}
	hz := &l.vals[index["hz"]].num
	*hz = min(max(*hz, minHz), maxHz)
	if l.vals[index["cluster-enabled"]].num != 0 && l.vals[index["replicaof"]].list != nil {
		if err := whole(msgCluster); err != nil {
			return err
		}
	}
	st := &l.cfg.State
	if st.HelloAuth == "" && st.SecretFiles.Find(HelloPasswordFile, "") != nil {
		st.HelloAuth = AuthRequire
	}
	if st.HelloAuth != "" && st.HelloAuth != AuthOff && len(st.HelloSecrets) == 0 && st.SecretFiles.HelloFile() == nil {
		return whole(msgNoKey)
	}
	return nil
}

// line applies one stripped line. The message is that of a rejected line.
//
// Rule: C-8, C-10, 1.5.
func (l *loader) line(stripped string) (message string, err error) {
	switch {
	case strings.IndexByte(stripped, 0) >= 0:
		return msgCharacter, nil
	case isOwn(stripped):
		l.ownLines = append(l.ownLines, l.here)
		if words := ownWords(stripped); len(words) > 0 && (ownSettings[words[0]].set != nil || slices.Contains(secretFileSettings, words[0])) {
			l.mentionOwn(words)
		}
		return l.own(stripped), nil
	case stripped == "" || stripped[0] == '#':
		l.warnNearMiss()
		return "", nil
	}
	words, ok := splitWords(stripped)
	if !ok {
		l.about = lastWord
		return msgUnbalanced, nil
	}
	if len(words) == 0 {
		return "", nil
	}
	for _, w := range words {
		if strings.IndexByte(w, 0) >= 0 {
			return msgCharacter, nil
		}
	}
	name, args := lower(words[0]), words[1:]
	if i, known := index[name]; known {
		l.about = wordsFrom(1)
		return l.set(i, name, args), nil
	}
	return l.other(name, words)
}

// set applies a general directive, which the line spells as name.
func (l *loader) set(i int, name string, args []string) string {
	d := &table[i]
	v, message := d.set(l.vals[i], args)
	if message != "" {
		return message
	}
	switch d.name {
	case "dir":
		if err := l.host.Chdir(v.text); err != nil {
			return err.Error()
		}
	case "proc-title-template":
		trial := newSettings(l.vals)
		trial.ProcTitleTemplate = v.text
		if _, ok := trial.Title("redis-sentinel", l.cfg.File); !ok {
			return msgTitle
		}
	case "oom-score-adj-values":
		l.warnDecreasing(v.list)
	}
	if unknownTo[d.name]&^unknownTo[name] != 0 {
		v.alias = name // some server knows this name but not the newer one
	}
	l.mentionGlobal(d.name)
	l.vals[i] = v
	l.warnIgnored(d, v)
	return ""
}

// other applies the directives that are not in the table.
//
// Rule: steps 2 to 9 of 1.5.
func (l *loader) other(name string, words []string) (string, error) {
	args := words[1:]
	l.about = wordsFrom(1)
	switch {
	case len(args) == 1 && isDeprecated(name):
		return "", nil
	case name == "include" && len(args) == 1:
		return l.include(args[0])
	case name == "rename-command" && len(args) == 2:
		return l.rename(args[0], args[1]), nil
	case (name == "user" || name == "role") && len(args) >= 1:
		return l.user(words), nil
	case name == "loadmodule" && len(args) >= 1:
		return "", nil
	case isModuleDirective(name):
		if len(args) == 0 {
			return msgNoModule, nil
		}
		return "", nil
	case name == "sentinel":
		if len(args) > 0 {
			l.queueSub(args)
		}
		return "", nil
	}
	return l.unknown(name, args), nil
}

func isDeprecated(name string) bool {
	return name == "list-max-ziplist-entries" || name == "list-max-ziplist-value" || name == "lua-replicate-commands"
}

// include applies another text in place.
//
// Rule: C-25 to C-29.
func (l *loader) include(name string) (message string, err error) {
	l.included++
	if l.depth == maxIncludeDepth || l.included > maxIncludes {
		return msgInclude, nil
	}
	text, err := l.read(name)
	if err != nil {
		return "", l.fail(err)
	}
	l.depth++
	defer func() { l.depth-- }()
	return "", l.text(name, string(text))
}

// rename notes a rename-command line.
//
// Rule: C-84.
func (l *loader) rename(from, to string) string {
	old, renamed := lower(from), lower(to)
	if !l.hasCommand(old) {
		l.about = word(1)
		return msgNoCommand
	}
	if l.renamed == nil {
		l.renamed = map[string]bool{}
	}
	l.renamed[old] = false
	if to != "" {
		if l.hasCommand(renamed) {
			l.about = word(2)
			return msgCommandTaken
		}
		l.renamed[renamed] = true
	}
	l.cfg.Settings.Renames = append(l.cfg.Settings.Renames, Rename{from, to})
	return ""
}

func (l *loader) hasCommand(name string) bool {
	if here, ok := l.renamed[name]; ok {
		return here
	}
	return l.checks.Command == nil || l.checks.Command(name)
}

// user checks a `user` or `role` line and keeps it.
//
// Rule: C-80.
func (l *loader) user(words []string) string {
	for _, w := range words {
		if strings.Contains(w, "\n") {
			return msgCharacter
		}
	}
	l.cfg.Users.AllChannels = reader(l.vals).word("acl-pubsub-default") == "allchannels"
	key := aclKey(words[0], words[1])
	// A rewrite copies the users of included files into the main file, so a file
	// that Redis 6.2 or gosentinel has written can declare a user a second time.
	if file, again := l.userFiles[key]; again && file != l.here.file {
		l.cfg.Users.Remove(key.keyword(), key.owner)
		l.warn(codeUserTwice, "WARNING: "+key.keyword()+" '"+key.owner+"' is declared in '"+cmp.Or(file, l.cfg.File)+"' and in '"+
			cmp.Or(l.here.file, l.cfg.File)+"'; only the second declaration applies")
	}
	if err := l.cfg.Users.Add(words); err != nil {
		return err.Error()
	}
	l.userFiles[key] = l.here.file
	l.mention(key)
	if key == userKey(acl.DefaultUser) {
		l.defaultLine = words
		if l.here.file != "" || l.onCommandLine(l.here) {
			l.outsideDefaultLine = words
		}
	}
	return ""
}
