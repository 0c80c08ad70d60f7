package admin

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"gosentinel/internal/survey"
	"gosentinel/internal/wire/syntax"
)

// ReplyTimeout covers a disk write and the 1.5 s for which a Sentinel waits for its
// peers' acknowledgements.
const ReplyTimeout = 5 * time.Second

// Member is one Sentinel of the group that a command addresses. Its Masters are
// only those that the command is about.
type Member struct {
	survey.Sentinel
	Clusters []string // the Redis Clusters that it monitors
	// Uncertain means that it could not be queried and that no peer lists it for the named masters.
	Uncertain bool
}

// Group is every Sentinel that monitors some masters, or that a peer lists for them.
//
// Rule: O-110.
type Group []*Member

// Scope says which Sentinels a command needs beyond those that are known to belong to the named masters.
type Scope int

// Scopes of a Query.
const (
	// Known is for repairs, which an unrelated dead Sentinel must not hold up.
	Known Scope = iota
	// Possible adds the Sentinels that could not be queried, because they may monitor the masters.
	Possible
	// Everyone is for a master that is being added. It keeps all Sentinels, with all their masters.
	Everyone
)

// Query selects the masters of a group and what is read about them.
type Query struct {
	Names  []string // masters, shards or clusters; none means all
	Detail bool     // also read replicas and explanations
	Scope  Scope
}

// OpenGroup is FindGroup for a command's first query. It fails if a name is unknown.
// The Asker of c should wait ReplyTimeout for each reply.
func (c *Client) OpenGroup(ctx context.Context, q Query) (Group, error) {
	g := c.FindGroup(ctx, q)
	if g[0].Err != nil {
		return nil, NoSentinel(g[0].Err)
	}
	for _, name := range q.Names {
		if !slices.ContainsFunc(g, func(m *Member) bool { return m.Monitors(name) }) {
			return nil, c.UnknownMaster(name)
		}
	}
	return g, nil
}

// FindGroup discovers the Sentinels through all masters, and returns those that q is about.
// The first member has responded, unless c.First has failed.
func (c *Client) FindGroup(ctx context.Context, q Query) Group {
	seeds := c.Seeds
	if q.Scope == Known {
		seeds = nil
	}
	found := c.Discover(ctx, c.First, seeds, survey.Query{Only: c.Only})
	all := Group(Concurrently(found, func(s survey.Sentinel) *Member { return c.member(ctx, s, q) }))
	if all[0].Err != nil {
		return all[:1]
	}
	haveMet := slices.ContainsFunc(all, (*Member).IsListed)
	var g Group
	for i, m := range all {
		isDuplicate := slices.ContainsFunc(found[:i], m.IsSameProcess) || m.Err != nil && m.ListedID != "" && m.ListedID == all[0].RunID
		// Once the Sentinels know each other, a dead address that none of them lists is only an outdated argument.
		isOutdatedSeed := m.Err != nil && survey.Code(m.Err) == "" && !m.IsListed() && haveMet && q.Scope != Everyone
		if !isDuplicate && !isOutdatedSeed && c.admit(ctx, m, q) {
			g = append(g, m)
		}
	}
	responding := slices.IndexFunc(g, func(m *Member) bool { return m.Err == nil })
	if responding < 0 {
		return append(all[:1], g...)
	}
	return slices.Concat(g[responding:responding+1], g[:responding], g[responding+1:])
}

// SentinelOf returns a Sentinel that monitors a master or cluster. That is First if it does, or if no other does.
//
// Rule: O-12.
func (c *Client) SentinelOf(ctx context.Context, name string) string {
	answers := c.AskAll(ctx, c.First, [][]string{{"SENTINEL", "MASTER", name}, {"SENTINEL", "CLUSTERS"}})
	if survey.Code(answers[0].Err) != "ERR" || slices.Contains(survey.TextsOf(answers[1].Value), name) {
		return c.First
	}
	for _, m := range c.FindGroup(ctx, Query{Names: []string{name}}) {
		if m.Err == nil && m.Monitors(name) {
			return m.Address
		}
	}
	return c.First
}

// admit reports whether q is about m, and sets m.Uncertain.
func (c *Client) admit(ctx context.Context, m *Member, q Query) bool {
	if len(q.Names) == 0 || slices.ContainsFunc(q.Names, m.Monitors) || slices.ContainsFunc(q.Names, m.IsListedFor) {
		return true
	}
	for _, skipped := range c.Skip {
		skipped.Resolve(ctx, []string{m.Address})
		if skipped.Matches(m.Address) {
			return false
		}
	}
	m.Uncertain = m.Err != nil
	return q.Scope == Everyone || q.Scope == Possible && m.Uncertain
}

// RequirePeers refuses to change the settings of a Sentinel that has met no other although its quorum
// shows that there are others.
func (c *Client) RequirePeers(g Group) error {
	if len(g) > 1 || c.Only || len(c.Seeds) > 1 || g[0].HasPeers() {
		return nil
	}
	return g.EachMaster(func(m *Member, x *survey.Master) error {
		if x.Fields.Number("quorum") <= 1 {
			return nil
		}
		return Refuse("%s has a quorum of %s, but %s knows no other Sentinel. %s", x.Name, x.Fields["quorum"], m.Address, ListSentinels)
	})
}

// ListSentinels is the advice for Sentinels that have not met.
const ListSentinels = "List all Sentinels with --sentinel HOST:PORT,HOST:PORT,..., or add --only to change only this one"

// UncertainNote says how to proceed without the uncertain members, or returns "".
func (c *Client) UncertainNote(g Group) string {
	var notes []string
	for _, m := range g {
		if !m.Uncertain {
			continue
		}
		note := "No peer lists " + m.Address + " for this master, but it may monitor it. If it does not and should not, add --skip-sentinel " + syntax.ShellWord(m.Address) + "."
		if m.IsListed() {
			note += " If it was removed permanently, run '" + c.Program + " forget sentinel --all " + syntax.ShellWord(m.Address) + c.Options + "'."
		}
		notes = append(notes, note)
	}
	return strings.Join(notes, " ")
}

// QueryMember reads one Sentinel. A failure is in the Err of the result.
func (c *Client) QueryMember(ctx context.Context, address string, q Query) *Member {
	s := c.Sentinel(ctx, address, survey.Query{})
	return c.member(ctx, s, q)
}

// member completes what a Sentinel has said about all its masters, and keeps those of q.
func (c *Client) member(ctx context.Context, s survey.Sentinel, q Query) *Member {
	m := &Member{Sentinel: s}
	if m.Err != nil {
		return m
	}
	if m.Kind() == survey.Ours {
		reply, _ := c.Ask(ctx, m.Address, "SENTINEL", "CLUSTERS") // a user without this permission sees only shards
		m.Clusters = survey.TextsOf(reply)
	}
	if len(q.Names) > 0 && q.Scope != Everyone {
		m.Masters = slices.DeleteFunc(m.Masters, func(x survey.Master) bool {
			return !slices.Contains(q.Names, x.Name) && !slices.Contains(q.Names, m.Owner(x.Name))
		})
	}
	if q.Detail && len(m.Masters) > 0 {
		var names []string
		for _, x := range m.Masters {
			names = append(names, x.Name)
		}
		detailed := c.Sentinel(ctx, m.Address, survey.Query{Masters: names, Deep: true, Explain: true})
		m.Masters, m.Err = detailed.Masters, detailed.Err
	}
	if m.Err == nil && !c.Only {
		m.Err = m.PeersErr // without its peers, the group would look complete when it is not
	}
	return m
}

// Owner returns the name under which a master is configured: for a shard, its cluster's.
func (m *Member) Owner(master string) string {
	if cluster, _, isShard := strings.Cut(master, "/"); isShard && slices.Contains(m.Clusters, cluster) {
		return cluster
	}
	return master
}

// Monitors reports whether m monitors a master or cluster.
func (m *Member) Monitors(name string) bool {
	return m.Master(name) != nil || slices.Contains(m.Clusters, name)
}

// Owners lists the masters and clusters that the member's Masters belong to.
func (m *Member) Owners() []string {
	var names []string
	for _, x := range m.Masters {
		names = append(names, m.Owner(x.Name))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Peers returns the entries of m's peers for all its Masters.
func (m *Member) Peers() (all []survey.Fields) {
	for _, x := range m.Masters {
		all = append(all, x.Sentinels...)
	}
	return all
}

// Unusable explains why a command about names cannot be sent to m, or returns "".
func (m *Member) Unusable(names ...string) string {
	switch {
	case m.Err != nil && survey.Code(m.Err) == "":
		return "unreachable: " + survey.Reason(m.Err)
	case m.Err != nil:
		return survey.Reason(m.Err)
	case len(names) > 0 && !slices.ContainsFunc(names, m.Monitors):
		return "does not monitor " + strings.Join(names, " or ")
	}
	return ""
}

// Excused returns the result for a member to which a change of names is not sent: it has failed,
// or it does not monitor them, which is no obstacle. Detail is "" for any other member.
func (m *Member) Excused(names ...string) Result {
	r := Result{Address: m.Address, Result: NotApplied, Detail: m.Unusable(names...)}
	if r.Detail != "" && m.Err == nil {
		r.Result, r.Unrelated = Unchanged, true
	}
	return r
}

// EachMaster calls visit for every master of every Sentinel that responded, until it fails.
func (g Group) EachMaster(visit func(m *Member, x *survey.Master) error) error {
	for _, m := range g {
		for i := 0; m.Err == nil && i < len(m.Masters); i++ {
			if err := visit(m, &m.Masters[i]); err != nil {
				return err
			}
		}
	}
	return nil
}

// KnownReplicas returns the sorted addresses of the replicas that any member knows.
func (g Group) KnownReplicas() (all []string) {
	for _, m := range g {
		for i := range m.Masters {
			all = append(all, survey.KnownReplicas(&m.Masters[i])...)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// Synchronous reports whether any member has a master in synchronous mode.
func (g Group) Synchronous(name string) bool {
	return slices.ContainsFunc(g, func(m *Member) bool { return survey.SyncOf(m.Master(name)) != nil })
}

// Concurrently maps f over items, so that unresponsive Sentinels time out together.
func Concurrently[T, R any](items []T, f func(T) R) []R {
	results := make([]R, len(items))
	var wg sync.WaitGroup
	for i, item := range items {
		wg.Go(func() { results[i] = f(item) })
	}
	wg.Wait()
	return results
}
