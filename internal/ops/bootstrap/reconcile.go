package bootstrap

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"os"
	"os/user"
	"path"
	"slices"
	"time"

	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/ops/revision"
)

// isSecret reports whether the generated rules keep a source file out of git.
func isSecret(name string) bool {
	return slices.Contains([]string{".pass", ".key"}, path.Ext(name)) || path.Base(name) == "tls.crt"
}

func (d *deployment) copyOf(name string, content []byte) revision.Copy {
	return revision.Copy{Name: name, Content: content, Seen: d.record.Seen, IsFresh: d.record.Fresh}
}

// Fetch takes the hosts' passwords and certificates where this copy lacks them, because git cannot
// supply them. Unless keepOlder is set, it also replaces outdated ones. It returns their paths.
//
// Rule: M-62.
func (d *Directory) Fetch(sources []*Source, keepOlder bool) (fetched []string) {
	newest := Newest(sources)
	d.left = slices.DeleteFunc(slices.Clone(newest.Left), func(host string) bool { return slices.Contains(d.Hosts, host) })
	delivered := combine(newest, sources)
	for _, name := range delivered.Names() {
		content := d.get(name)
		if revision.Digest(content) == revision.Digest(delivered[name]) {
			continue
		}
		if slices.Contains(d.record.Generated, revision.Digest(content)) {
			content = nil
		}
		if content != nil && keepOlder {
			continue
		}
		if !d.isOutdated(d.copyOf(name, content), delivered[name], newest.History) {
			continue
		}
		fetched = append(fetched, name)
		if path.Base(name) == "tls.crt" {
			fetched = append(fetched, path.Join(path.Dir(name), "tls.key"))
		}
	}
	for _, name := range fetched {
		d.put(name, delivered[name])
	}
	for _, s := range sources {
		d.record.Unfetched = slices.DeleteFunc(d.record.Unfetched, func(host string) bool { return host == s.Host })
	}
	return fetched
}

func (d *deployment) isOutdated(c revision.Copy, delivered []byte, history revision.History) bool {
	isMissing := c.Content == nil
	switch {
	case !isShared(c.Name) && !belongsTo(c.Name, d.Hosts):
		return false
	case path.Base(c.Name) == "tls.key":
		return false // it follows its certificate
	case path.Base(c.Name) == "tls.crt":
		// A run that skipped this host has seen the revision, but could not fetch the certificate.
		return isMissing || history.Precedes(c.Name, c.Content, delivered)
	case isMissing && belongsTo(c.Name, d.record.Unfetched):
		return true
	case isMissing && slices.Contains(passwordFiles, path.Base(c.Name)):
		return true // deleting another user's file generates a new password, but these are never regenerated
	}
	return isSecret(c.Name) && (history.IsBehind(c) || isOvertaken(c, delivered, history))
}

// belongsTo reports whether a path is in the directory of one of these hosts.
func belongsTo(name string, hosts []string) bool {
	return slices.ContainsFunc(hosts, func(host string) bool { return (&Source{Host: host}).owns(name) })
}

// Conflict is a source file whose delivery would, or might, undo a change.
type Conflict struct {
	Name     string
	Verdict  revision.Verdict
	Revision revision.Revision
	Lines    []string // that the delivery would change, without secrets
}

// Revise makes the revision that Delivery returns for these hosts, and compares it with their sources.
// An error means that git has failed, so conflicts may be missing. The revision is made anyway.
//
// Rule: M-61.
func (d *Directory) Revise(hosts []string, sources []*Source, now time.Time) ([]Conflict, error) {
	wanted := hostplan.Files{}
	for _, host := range hosts {
		for name, content := range d.source(host).Files {
			wanted[name] = content
		}
	}
	newest := Newest(sources)
	conflicts, err := d.conflicts(newest, sources, wanted)
	for _, s := range sources {
		// A run that skipped the other hosts has made a revision that they lack.
		if !newest.History.Has(s.History.Latest().ID) {
			more, moreErr := d.conflicts(s, []*Source{s}, wanted)
			conflicts, err = append(conflicts, more...), cmp.Or(err, moreErr)
		}
	}
	next := revision.Revision{
		Number: max(newest.History.Latest().Number, d.record.Number) + 1,
		ID:     rand.Text(), Author: Author(), Time: d.changedAt(now),
	}
	d.history = newest.History.Append(next, combine(newest, sources), wanted)
	return conflicts, err
}

func (d *Directory) conflicts(latest *Source, sources []*Source, wanted hostplan.Files) (conflicts []Conflict, err error) {
	if len(latest.History) == 0 {
		return nil, nil // no host has a change to undo, so git is not needed
	}
	var members []string
	for _, s := range sources {
		if slices.Contains(d.Hosts, s.Host) {
			members = append(members, s.Host)
		}
	}
	delivered := combine(latest, sources)
	for _, name := range delivered.Changed(wanted) {
		if !isShared(name) && !belongsTo(name, members) {
			continue // the host is new, or is being removed
		}
		if isSecret(name) && delivered[name] == nil {
			continue // it has no effect unless another file names it
		}
		c, err := d.withGitHistory(d.copyOf(name, wanted[name]))
		if err != nil {
			return conflicts, fmt.Errorf("git cannot show whether %s includes the hosts' changes (%w)", name, err)
		}
		verdict, last := latest.History.Compare(c, delivered[name])
		isNewSecret := verdict == revision.Unverified && isSecret(name)
		if verdict == revision.Keeps || isNewSecret {
			continue
		}
		conflict := Conflict{Name: name, Verdict: verdict, Revision: last}
		if slices.Contains(sharedFiles, name) || name == groupPath {
			conflict.Lines = hostplan.Difference(delivered[name], wanted[name])
		}
		conflicts = append(conflicts, conflict)
	}
	return conflicts, nil
}

// Record notes that this copy has seen the hosts' revisions and made its own. It must precede the
// delivery, because a host completes its update even if the connection is lost.
func (d *Directory) Record(hosts []string) error {
	d.record.see(d.history)
	d.record.Moves = moves{}
	for _, host := range hosts {
		for _, content := range d.Files[host] {
			digest := revision.Digest(content)
			d.record.Generated = slices.DeleteFunc(d.record.Generated, func(other string) bool { return other == digest })
		}
	}
	return d.Derive(nil)
}

// Author identifies the operator in revisions and locks.
func Author() string {
	machine, _ := os.Hostname() // the text is only shown
	account, err := user.Current()
	if err != nil {
		return machine
	}
	return account.Username + "@" + machine
}
