package defaults

import (
	"maps"
	"slices"
	"strings"
)

// Directory is what one host's files are derived from. All files are by name, with their placeholders.
type Directory struct {
	Name      string            // of the group
	Files     map[string]string // the operator's shared files
	Templates map[string]string // the shared files that init would write now
	Own       map[string]string // the host's own files, which the shared files may include
	HostPath  string            // the directory of all these files on the host
}

// Result is what the release makes of a directory.
type Result struct {
	Files    map[string]string
	Supplied []Supplied
	// Withheld has a sentence for each need of the release that a choice of the operator leaves unmet.
	Withheld []string
}

// Supplied is a change that the release has made to a file. It has no secret.
type Supplied struct {
	File, Key string
	Old, New  string // whole lines; either may be empty
	Grant     string
}

func (s Supplied) String() string {
	switch {
	case s.Grant != "":
		return s.File + ": grant " + s.Grant + " to " + s.Key
	case s.Old == "":
		return s.File + ": add " + s.New
	case s.New == "":
		return s.File + ": remove " + s.Old
	}
	return s.File + ": replace " + s.Old + " with " + s.New
}

// IsIn reports whether a host's file already has the change.
func (s Supplied) IsIn(text string) bool {
	lines := parse(s.File, text)
	l, exists := last(lines, s.Key)
	switch {
	case s.Grant != "":
		return exists && len(lacking(rulesOf(l), s.Grant)) == 0
	case s.Old != "":
		return !slices.ContainsFunc(lines, func(l line) bool { return l.is(s.Old) })
	}
	return exists
}

// Supply returns the shared files with the defaults of this release.
//
// Rule: M-51.
func (d Directory) Supply() Result { return d.supply(changes) }

func (d Directory) supply(all []Change) Result {
	result := Result{Files: map[string]string{}}
	for _, name := range slices.Sorted(maps.Keys(d.Files)) {
		f := &file{Directory: d, name: name, edition: d.Edition(name), lines: parse(name, d.Files[name]), template: parse(name, d.Templates[name])}
		for _, c := range all {
			if c.File == name {
				c.Key = strings.ReplaceAll(c.Key, "NAME", d.Name)
				f.changes = append(f.changes, c)
			}
		}
		result.Files[name] = f.update()
		result.Supplied = append(result.Supplied, f.supplied...)
		result.Withheld = append(result.Withheld, f.withheld...)
	}
	return result
}

// file is a shared file while the release's changes are made to it.
type file struct {
	Directory
	name            string
	edition         Edition
	changes         []Change
	lines, template []line
	supplied        []Supplied
	withheld        []string
}

func (f *file) update() string {
	for _, c := range f.changes {
		switch {
		case c.Grant != "":
			f.grant(c)
		case c.Edition <= f.edition: // init wrote this default, so any difference is a choice
		case slices.ContainsFunc(c.Requires, f.lacks):
		case c.Old != "":
			f.replace(c)
		default:
			f.add(c)
		}
	}
	f.withdrawUnreachableAfter()
	var texts []string
	for _, l := range f.lines {
		texts = append(texts, l.text)
	}
	return strings.Join(texts, "\n")
}

func (f *file) effective() (all []line, isComplete bool) {
	return f.withIncludes(f.lines, map[string]bool{})
}

// lacks reports whether no shared file ends up with a setting.
func (d Directory) lacks(setting string) bool {
	setting = strings.ReplaceAll(setting, "NAME", d.Name)
	key, _, _ := strings.CutLast(setting, " ")
	for name, text := range d.Files { // the order does not matter
		all, _ := d.withIncludes(parse(name, text), map[string]bool{})
		l, _ := last(all, key)
		if l.is(setting) {
			return false
		}
	}
	return true
}

// replace changes an old default, unless the operator has edited it or added a second line, even with the same value.
func (f *file) replace(c Change) {
	old := c.Key + " " + c.Old
	k := index(f.lines, c.Key)
	if k < 0 || !f.lines[k].is(old) || index(f.lines[k+1:], c.Key) >= 0 {
		return
	}
	wanted, exists := last(f.template, c.Key)
	switch {
	case wanted.is(old): // a later edition has returned to it
		return
	case exists:
		f.lines[k].text, f.lines[k].words = wanted.text, wanted.words
	default:
		f.lines = slices.Delete(f.lines, k, k+1)
	}
	f.supplied = append(f.supplied, Supplied{File: f.name, Key: c.Key, Old: old, New: wanted.text})
}

// add inserts a line that the file's edition never had, unless the operator has decided that setting.
func (f *file) add(c Change) {
	wanted, isWanted := last(f.template, c.Key)
	all, isComplete := f.effective()
	if !isWanted || index(all, c.Key) >= 0 || f.isDeclined(c) {
		return
	}
	if c.Follows != "" && index(all, c.Follows) < 0 {
		return
	}
	if c.OpensPort && (!isComplete || !requiresLogin(all)) {
		f.withhold("%s may admit clients without a password, so apply does not add %s, which local proxies and cluster libraries need; add it once every user has a password", f.name, wanted.text)
		return
	}
	// A program refuses to start if a user is defined twice, or beside an ACL file.
	if isUser(c.Key) && (!isComplete || index(all, "aclfile") >= 0) {
		if slices.Contains(internalUsers, c.Key) {
			f.withhold("%s may take its users from another file, so apply cannot add a user that this release needs; define it there: %s", f.name, wanted.text)
		}
		return
	}
	wanted.number = 0
	f.lines = slices.Insert(f.lines, f.position(c.Key), wanted)
	f.supplied = append(f.supplied, Supplied{File: f.name, Key: c.Key, New: wanted.text})
}

// position returns the place of a new line: before any include, so that a file that only the host has still wins,
// but after the line that declares the group, if it names the group.
func (f *file) position(key string) int {
	k := index(f.lines, "include")
	if k < 0 {
		k = len(f.lines)
		if f.lines[k-1].text == "" { // what follows the final newline
			k--
		}
	}
	if slices.Contains(strings.Fields(key), f.Name) {
		k = max(k, index(f.lines, "sentinel monitor "+f.Name)+1)
	}
	return k
}
