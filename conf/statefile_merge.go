package conf

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"gosentinel/internal/wire/acl"
)

// SavedState describes the state file as Load found it.
type SavedState struct {
	Text []byte // nil if there is none
	// Guessed means that Load discarded a value of an earlier version's file that may have
	// been set at run time. The caller should keep a copy of Text.
	Guessed bool
}

// StateOutdated reports whether the state file should be saved now. Otherwise a run-time
// value that an edit has replaced would return if that edit were reverted. Without a state
// file, it reports a `user default` line that would override a later edit of requirepass.
func (c *Config) StateOutdated() bool {
	if c.State.StateFile == "" {
		return c.redundantDefaultUser
	}
	if c.Saved.Text == nil {
		return false
	}
	next := Rewrite(c.Saved.Text, c.Values, c.userLines(), c.State)
	return !slices.Equal(strings.Fields(string(next)), strings.Fields(string(c.Saved.Text)))
}

// userLines returns the `user` lines of all users at startup; nil with an ACL file, or if
// the declarations are invalid, which the caller of Load reports.
func (c *Config) userLines() []string {
	if c.Settings.ACLFile != "" {
		return nil
	}
	return c.Users.ConfLines(c.Settings.RequirePass.Reveal(), c.Settings.ACLPubSubAll, c.State.SecretFiles.users())
}

// settleUsers adds the configured users to the layers.
func (l *loader) settleUsers() {
	l.cfg.apply(l.vals)
	for k, rules := range userLayer(l.cfg.userLines()) { // order does not matter
		l.origins.file[k] = rules
		if l.mentions[k].args.n > 0 || k == userKey(acl.DefaultUser) && l.origins.sources["requirepass"] == SourceCommandLine {
			l.origins.args[k] = rules
		}
	}
}

// merge applies what the state file has learned, and its run-time values.
//
// Rule: R-23.
func (l *loader) merge(s *savedState) error {
	l.begin(place{})
	st, saved := &l.cfg.State, &s.cfg.State
	l.mergeID(s)
	for _, name := range s.removed {
		l.mergeRemoval(s, name)
	}
	for _, m := range saved.Masters {
		l.mergeMaster(s, m)
	}
	for _, c := range saved.Clusters {
		l.mergeCluster(s, c)
	}
	st.CurrentEpoch = max(st.CurrentEpoch, saved.CurrentEpoch)
	for _, k := range l.savedKeys(s) {
		value := s.origins.file[k]
		if !l.runtimeWins(s, k, value) {
			continue
		}
		p := s.mentions[k.with(k.name)].file
		l.begin(p)
		if err := l.reject(p, l.setValue(k, value)); err != nil {
			return err
		}
		l.begin(place{})
	}
	l.keepResolving()
	return l.reject(place{}, l.keepRoles())
}

// keepRoles declares each role that a user has after the merge, so that an edit of a valid config
// file cannot prevent the start. The message is that of a rejected line.
//
// Rule: K-6.4a.
func (l *loader) keepRoles() (message string) {
	if _, isValid := l.origins.file[userKey(acl.DefaultUser)]; !isValid {
		return "" // the caller of Load reports the config file's own error
	}
	for _, name := range l.cfg.Users.MissingRoles() {
		rules, source := l.origins.configured(roleKey(name))
		if source == SourceDefault {
			rules = "resetchannels -@all"
			l.discard("The config file no longer has the ACL role '" + name + "', which a user was given at run time; the role now grants nothing")
		} else {
			l.discard("Restoring the ACL role '" + name + "', which was deleted at run time, because the config file gives it to a user")
		}
		message = cmp.Or(message, l.setValue(roleKey(name), rules))
	}
	return message
}

// mergeID keeps the saved ID unless the operator has changed `sentinel myid`.
func (l *loader) mergeID(s *savedState) {
	k, st := globalKey(keyID), &l.cfg.State
	saved := s.cfg.State.MyID
	switch _, source := l.origins.configured(k); {
	case saved == "" || saved == st.MyID:
	case source == SourceCommandLine, source == SourceFile && !s.legacy && l.editedSince(s, k):
		l.discard(sourceName(source) + " changes the Sentinel ID from " + saved + " to " + st.MyID)
	default:
		if source == SourceFile {
			l.notice("Keeping the Sentinel ID " + saved + " of the state file instead of the config file's " + st.MyID)
		}
		st.MyID = saved
	}
}

// editedSince reports whether the config file has changed k since the state file was saved.
func (l *loader) editedSince(s *savedState, k settingKey) bool {
	return cmp.Or(s.basis[k], noBasis) != l.origins.file.basis(s.cfg.State.MyID, k)
}

// savedKeys returns the settings for which the state file may hold a run-time value.
func (l *loader) savedKeys(s *savedState) []settingKey {
	candidates := maps.Clone(s.origins.file)
	maps.Copy(candidates, s.basis)
	for k := range l.origins.file { // order does not matter
		// An earlier version saves every option that is set, so absence is a value too.
		if s.legacy && s.subjectOptions(k) != nil || s.unset[[2]string{k.owner, k.name}] {
			candidates[k] = ""
		}
	}
	return slices.DeleteFunc(candidates.keys(), func(k settingKey) bool {
		switch k.kind {
		case ofGlobal:
			return findGlobal(k.name) == nil
		case ofUser:
			return false
		}
		_, hasBasis := s.basis[k]
		_, declared := s.basis[k.with(keyAddress)]
		isCopy := k.name == keyQuorum && declared && !hasBasis && !s.legacy // a `monitor` line cannot omit it
		return k.option() == nil || l.subjectOptions(k) == nil || isCopy
	})
}

// runtimeWins decides between a saved value and the configuration, and logs the override.
func (l *loader) runtimeWins(s *savedState, k settingKey, value string) bool {
	configured, source := l.origins.configured(k)
	_, hasBasis := s.basis[k]
	edited := hasBasis && l.editedSince(s, k)
	switch {
	case value == configured:
	case k.kind == ofUser && reader(l.vals).text("aclfile") != "":
		l.discard("Discarding the run-time change of " + k.String() + ": users now come from the aclfile")
	case source == SourceCommandLine:
		l.notice("The command line overrides the saved value of " + k.String() + change(k, value, configured))
		if hasBasis && !edited && k.name != keyQuorum {
			l.origins.shadowed[k] = value
		}
	case edited:
		l.discard("An edit of the config file replaces the run-time value of " + k.String() + change(k, value, configured))
	case !hasBasis && !s.unset[[2]string{k.owner, k.name}]:
		return l.legacyWins(s, k, value)
	default:
		if source == SourceFile {
			l.notice("The run-time value of " + k.String() + " overrides the config file" + change(k, configured, value))
		}
		return true
	}
	return false
}

// legacyWins decides about a value of an earlier version, which did not record whether it
// was set at run time or copied from the config file before an edit.
func (l *loader) legacyWins(s *savedState, k settingKey, value string) bool {
	configured, source := l.origins.configured(k)
	_, declared := l.origins.configured(k.with(keyAddress))
	why := ""
	switch {
	case k.name == denyScripts:
		l.discard("The config file replaces the saved value of " + k.String() + change(k, value, configured))
		return false
	case source == SourceDefault:
		if k.kind == ofGlobal || declared != SourceDefault {
			l.notice("Keeping the saved value of " + k.String() + " as a run-time value" + change(k, configured, value))
		}
		return true
	case value == "":
		why = "the state file has only the default"
	case s.edited:
		why = "the config file is newer than the state file"
	default:
		l.discard("Keeping the saved value of " + k.String() + " as a run-time value, although the config file differs" + change(k, configured, value) +
			". To use the config file's value, set it with SENTINEL SET or SENTINEL CONFIG SET")
		return true
	}
	l.cfg.Saved.Guessed = l.cfg.Saved.Guessed || value != ""
	l.discard("The config file replaces the saved value of " + k.String() + change(k, value, configured) + ": " + why)
	return false
}

// discard logs that one of two values is lost. It is no problem for check-config, where
// --strict would otherwise reject a valid edit.
func (l *loader) discard(text string) {
	l.cfg.Log = append(l.cfg.Log, LogLine{Level: '#', Text: text, Ours: true})
}

func sourceName(source Source) string {
	if source == SourceCommandLine {
		return "The command line"
	}
	return "An edit of the config file"
}

// setValue applies a value of a layer. The message is that of a rejected line.
func (l *loader) setValue(k settingKey, value string) (message string) {
	words, _ := splitWords(spelled(k, value)) // the words were quoted by this package
	switch {
	case k.kind == ofUser:
		l.cfg.Users.Remove(k.keyword(), k.owner)
		if value == "" {
			return ""
		}
		if err := l.cfg.Users.Add(append([]string{k.keyword(), k.owner}, words...)); err != nil {
			return err.Error()
		}
		return ""
	case k == globalKey("loglevel"):
		l.vals[index[k.name]], message = table[index[k.name]].set(l.vals[index[k.name]], words)
		return message
	case k.kind == ofGlobal:
		return subDirectives[k.name].apply(l, nil, append(words, ""))
	}
	o, set := k.option(), l.subjectOptions(k)
	if o.form == noLine {
		if value != "" {
			o.Set(set, words)
		}
		return ""
	}
	lines := slices.DeleteFunc(o.lineValues(set), func(values string) bool { return o.form != anyLines || entryOf(values) == k.entry })
	if value != "" {
		lines = append(lines, value)
	}
	o.reset(set)
	r := &optionReader{Options: set}
	for _, values := range lines {
		words, _ := splitWords(values)
		message = cmp.Or(message, o.load(l, r, words))
	}
	return message
}

// keepResolving turns resolve-hostnames on while the state file knows instances by name
// only. Otherwise the Sentinel would have to refuse to start, or to forget them.
func (l *loader) keepResolving() {
	st := &l.cfg.State
	if st.ResolveHostnames {
		return
	}
	var addrs []Endpoint
	for _, c := range st.Clusters {
		addrs = append(addrs, c.Seeds...)
	}
	for _, m := range st.AllMasters() {
		addrs = append(addrs, m.members()...)
		for _, p := range m.Sentinels {
			addrs = append(addrs, p.Addr)
		}
	}
	if i := slices.IndexFunc(addrs, func(a Endpoint) bool { return !a.isIP() }); i >= 0 {
		l.warn(codeOutdated, "Keeping resolve-hostnames on, because the state file knows '"+addrs[i].Host+"' only by name. "+
			"It is turned off by the first restart after all addresses have been saved as IPs (announce-hostnames no)")
		st.ResolveHostnames = true
		// Not a run-time value: it must not be saved.
		l.origins.args[globalKey("resolve-hostnames")] = "yes"
	}
}
