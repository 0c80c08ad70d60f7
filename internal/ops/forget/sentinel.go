package forget

import (
	"context"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/ops/admin"
	"gosentinel/internal/survey"
)

const (
	runIDLength = 40
	// minSilence is how long a peer must have sent no hello before SENTINEL FORGET accepts it.
	minSilence = 30 * time.Second
)

// isRunID reports whether text is a run ID, or at least the 8 digits that status shows.
func isRunID(text string) bool {
	return len(text) >= 8 && len(text) <= runIDLength && strings.Trim(text, "0123456789abcdefABCDEF") == ""
}

// Peer selects a Sentinel by its address, or by a prefix of its run ID.
type Peer struct {
	admin.Endpoint
	idPrefix string
}

// ParsePeer reads a run ID, host or host:port.
func ParsePeer(typed string) (Peer, error) {
	if isRunID(typed) {
		return Peer{admin.Endpoint{Typed: typed}, strings.ToLower(typed)}, nil
	}
	address, err := admin.ParseEndpoint(typed, 26379)
	return Peer{Endpoint: address}, err
}

// Sentinel removes a stopped Sentinel from all the others.
func Sentinel(ctx context.Context, client *admin.Client, options Options, peer Peer) (*admin.Report, error) {
	o := &removal{client, options}
	t := &sentinelTarget{removal: o, Peer: peer}
	g, err := o.OpenGroup(ctx, o.query())
	if err != nil {
		return nil, err
	}
	err = t.identify(ctx, g)
	if err != nil {
		return nil, err
	}
	return o.run(ctx, g, t)
}

type sentinelTarget struct {
	*removal
	Peer
	ids       []string // its run IDs; peers can know several for one address
	addresses []string // where peers know those IDs
	since     time.Time
}

// identify finds the run IDs that the operator means.
func (t *sentinelTarget) identify(ctx context.Context, g admin.Group) error {
	t.since = time.Now()
	var entries []survey.Fields
	var known []string
	for _, m := range g {
		entries = append(entries, m.Peers()...)
		known = append(known, m.Address)
	}
	if t.idPrefix == "" {
		t.Resolve(ctx, known)
	}
	for _, f := range entries {
		if t.selects(f.Address(), f["runid"]) && !slices.Contains(t.ids, f["runid"]) {
			t.ids = append(t.ids, f["runid"])
		}
	}
	for _, f := range entries {
		if slices.Contains(t.ids, f["runid"]) {
			t.addresses = append(t.addresses, f.Address())
		}
	}
	if t.idPrefix != "" && len(t.ids) > 1 {
		return admin.Refuse("%s matches several Sentinels: %s. Give the full run ID", t.Typed, strings.Join(t.ids, ", "))
	}
	return nil
}

func (t *sentinelTarget) selects(address, runID string) bool {
	return t.Matches(address) || t.idPrefix != "" && strings.HasPrefix(runID, t.idPrefix)
}

func (t *sentinelTarget) is(m *admin.Member) bool {
	if m.RunID != "" { // a new Sentinel may be running at the address of the old one
		return slices.Contains(t.ids, m.RunID) || t.selects(m.Address, m.RunID)
	}
	return slices.Contains(t.addresses, m.Address)
}

func (t *sentinelTarget) departure() string {
	return t.Typed + " to be unresponsive for 30 s and marked as down"
}

func (t *sentinelTarget) check(g admin.Group) (waitFor string, err error) {
	running := admin.Refuse("Sentinel %s is still running, so its peers would discover it again. Stop it first", t.Typed)
	if slices.ContainsFunc(g, func(m *admin.Member) bool { return t.is(m) && (m.Err == nil || survey.Code(m.Err) != "") }) {
		return "", running
	}
	err = g.EachMaster(func(m *admin.Member, x *survey.Master) error {
		remaining := 1
		for _, f := range x.Sentinels {
			switch silence := f.Millis("last-hello-message"); {
			case !slices.Contains(t.ids, f["runid"]):
				remaining++
			case silence < time.Since(t.since)-admin.ReplyTimeout: // a hello arrived during this command
				return running
			case m.Kind() == survey.Ours && (silence < minSilence || !f.Has("s_down")):
				waitFor = t.departure()
			}
		}
		switch quorum := int(x.Fields.Number("quorum")); {
		case remaining > len(x.Sentinels):
		case x.State() == "failing_over":
			return admin.Refuse("a failover of %s is in progress. Try again when it has ended", x.Name)
		case remaining < quorum && !t.Force:
			return admin.Refuse("%s would be left with %s but needs a quorum of %d, so it could not fail over. Add a Sentinel or lower the quorum with '%s config set' first, or add --force",
				m.Owner(x.Name), plural.Count(remaining, "Sentinel"), quorum, t.Program)
		}
		return nil
	})
	return waitFor, err
}

func (t *sentinelTarget) commands(m *admin.Member) (all [][]string) {
	for _, id := range t.ids {
		for _, x := range m.Masters {
			if !slices.ContainsFunc(x.Sentinels, func(f survey.Fields) bool { return f["runid"] == id }) {
				continue
			}
			if len(t.Names) == 0 {
				all = append(all, []string{"SENTINEL", "FORGET", "*", "SENTINEL", id})
				break
			}
			all = append(all, []string{"SENTINEL", "FORGET", x.Name, "SENTINEL", id})
		}
	}
	return all
}

func (t *sentinelTarget) notes(g admin.Group) (notes []string) {
	var others []string
	for _, m := range g {
		if !t.is(m) {
			others = append(others, m.Address)
		}
	}
	if len(t.ids) == 0 {
		return []string{admin.NotKnown(t.Typed, "Sentinel", others)}
	}
	if g[0].Info.Number("sentinel_masters") > int64(len(g[0].Masters)) {
		notes = append(notes, "Other masters may still list this Sentinel; --all removes it from every master.")
	}
	if len(others) < 3 && !t.Only {
		notes = append(notes, "Warning: with "+plural.Count(len(others), "Sentinel")+", losing one prevents failover. Run at least three.")
	}
	return notes
}
