package conf

import (
	"errors"
	"io/fs"
	"slices"
	"strings"
)

// What a state file says of a master of the main file that is watched no more,
// and of an option of such a master that is unset: comments to others, so that
// the rest loads anywhere.
const (
	ownRemoved = "removed" // #gosentinel removed <master>
	ownUnset   = "unset"   // #gosentinel unset <master> <option>
)

// stateFile reads the file that `sentinel state-config-file` names, if it
// exists, and applies its `sentinel` lines over those of the main file.
// Nothing else but comments may be in it. State.StateFile becomes absolute.
//
// Rule: R-23.
func (l *loader) stateFile() error {
	name := l.cfg.State.StateFile
	if name == "" {
		return nil
	}
	if !strings.HasPrefix(name, "/") {
		name = strings.TrimSuffix(l.host.Getwd(), "/") + "/" + name
	}
	l.cfg.State.StateFile = name
	l.cfg.State.Main = mainSays(&l.cfg.State)
	text, err := l.host.ReadState(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = CheckSize(text)
	}
	if err != nil {
		l.begin(place{})
		return l.fail(&OpenError{name, err})
	}
	n := 0
	for raw := range strings.SplitSeq(string(text), "\n") {
		n++
		p := place{name, n, raw}
		l.begin(p)
		l.all.line(p)
		if err := l.reject(p, l.stateLine(p.text())); err != nil {
			return err
		}
	}
	l.dropOutdated()
	return l.applySentinel(true)
}

// dropOutdated drops the lines about a master that the main file has as a cluster now, or
// the other way round. It has been edited since they were written: else they would take
// back what it says.
//
// Rule: R-23, CL-1.
func (l *loader) dropOutdated() {
	old := map[string]bool{}
	for _, line := range l.sentinel {
		kind := ""
		switch {
		case line.pass != passMonitor || old[line.of]:
		case isOwn(line.text()) && l.families[line.of] > 0:
			kind = "master"
		case !isOwn(line.text()) && l.clusters[family(line.of)] != nil:
			kind = "cluster"
		}
		if kind != "" {
			old[line.of] = true
			l.begin(line.place)
			l.warn(codeOutdated, "Ignoring the state file's entries for '"+line.of+"': the main config file now defines a "+kind+" with that name")
		}
	}
	l.sentinel = slices.DeleteFunc(l.sentinel, func(line sentinelLine) bool { return old[line.of] || old[family(line.of)] })
}

func (l *loader) stateLine(stripped string) string {
	if words := ownWords(stripped); takesBack(words) {
		return l.takeBack(words)
	}
	if stripped != "" && stripped[0] != '#' {
		words, ok := splitWords(stripped)
		if ok && len(words) > 0 && lower(words[0]) != "sentinel" {
			l.about = word(0)
			return msgBadDirective
		}
	}
	message, _ := l.line(stripped) // only an include fails otherwise
	return message
}

// mainSays notes what there is to take back.
func mainSays(s *State) []MainMaster {
	list := make([]MainMaster, 0, len(s.Masters)+len(s.Clusters))
	for _, m := range s.Masters {
		list = append(list, MainMaster{Name: m.Name, Sets: m.unsettable()})
	}
	for _, c := range s.Clusters {
		list = append(list, MainMaster{Name: c.Name, Sets: c.unsettable(), IsCluster: true})
	}
	return list
}

// unsettable are the names of the options that are set and that only a line of our own
// can unset.
func (o *Options) unsettable() (names []string) {
	for i := range options {
		if x := &options[i]; x.form == setLine && x.isSet(o) {
			names = append(names, x.Name)
		}
	}
	return names
}

// takesBack tells whether a line of our own takes back what the main file says.
func takesBack(words []string) bool {
	return len(words) > 0 && (words[0] == ownRemoved || words[0] == ownUnset)
}

// takeBack applies such a line. A master that the main file has no more is no
// error.
//
// Rule: R-23.
func (l *loader) takeBack(words []string) string {
	if words[0] == ownRemoved && len(words) != 2 || words[0] == ownUnset && len(words) != 3 {
		return msgArgCount
	}
	name := words[1]
	m, c := l.masters[name], l.clusters[name]
	if words[0] == ownRemoved {
		l.remove(m, c)
		return ""
	}
	o := FindOption(words[2])
	if o == nil || o.form != setLine {
		return msgUnrecognized
	}
	if m != nil {
		o.reset(&m.Options)
	}
	if c != nil {
		o.reset(&c.Options)
	}
	return ""
}

// remove forgets a master or a cluster; nil is none.
func (l *loader) remove(m *masterReader, c *clusterReader) {
	st := &l.cfg.State
	if m != nil {
		delete(l.masters, m.Name)
		l.families[family(m.Name)]--
		st.Masters = slices.DeleteFunc(st.Masters, func(x *Master) bool { return x == m.Master })
	}
	if c != nil {
		delete(l.clusters, c.Name)
		for _, s := range c.Shards {
			delete(l.shards, s.Name)
		}
		st.Clusters = slices.DeleteFunc(st.Clusters, func(x *Cluster) bool { return x == c.Cluster })
	}
}

// takenBack places the lines that take back what the main file says.
//
// Rule: R-23.
func (r *rewriter) takenBack(s *State) {
	removed, unset := slotKey{ownPrefix, ownRemoved}, slotKey{ownPrefix, ownUnset}
	r.done(removed)
	r.done(unset)
	for _, mm := range s.Main {
		now, watched := r.find(mm.Name)
		if !watched || (now.kind == OfClusters) != mm.IsCluster {
			r.place(removed, ownPrefix+" "+ownRemoved+" "+mm.Name, true)
			continue
		}
		for _, name := range mm.Sets {
			if !FindOption(name).isSet(now.options) {
				r.place(unset, ownPrefix+" "+ownUnset+" "+mm.Name+" "+name, true)
			}
		}
	}
}
