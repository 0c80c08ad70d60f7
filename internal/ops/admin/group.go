package admin

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"gosentinel/internal/survey"
)

// ReplyTimeout covers a disk write and the 1.5 s for which a Sentinel waits for its
// peers' acknowledgements.
const ReplyTimeout = 5 * time.Second

// Member is one Sentinel of the group that a command addresses. Its Masters are
// only those that the command is about.
type Member struct {
	survey.Sentinel
	Clusters []string // the Redis Clusters that it monitors
}

// Group is every Sentinel that monitors some masters, or that a peer lists for them.
//
// Rule: O-110.
type Group []*Member

// Query selects the masters of a group and what is read about them.
type Query struct {
	Names  []string // masters, shards or clusters; none means all
	Detail bool     // also read replicas and explanations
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

// FindGroup queries the first Sentinel and then peers of peers, because a Sentinel that
// was added or reset recently may be known to only some of the others.
func (c *Client) FindGroup(ctx context.Context, q Query) Group {
	var g Group
	seen := map[string]bool{c.First: true}
	for next := []string{c.First}; len(next) > 0; {
		found := Concurrently(next, func(address string) *Member { return c.QueryMember(ctx, address, q) })
		next = nil
		for _, m := range found {
			if m.RunID != "" && slices.ContainsFunc(g, func(other *Member) bool { return other.RunID == m.RunID }) {
				continue // the same Sentinel at a second address
			}
			g = append(g, m)
			for _, peer := range m.Peers() {
				// Port 0 marks an entry whose address another Sentinel has taken over.
				at, isFirst := peer.Address(), peer["runid"] != "" && peer["runid"] == g[0].RunID
				if !seen[at] && !isFirst && peer["port"] != "0" && !c.Only {
					seen[at] = true
					next = append(next, at)
				}
			}
		}
	}
	slices.SortFunc(g[1:], func(a, b *Member) int { return strings.Compare(a.Address, b.Address) })
	return g
}

// QueryMember reads one Sentinel. A failure is in the Err of the result.
func (c *Client) QueryMember(ctx context.Context, address string, q Query) *Member {
	m := &Member{Sentinel: c.Sentinel(ctx, address, survey.Query{})}
	if m.Err != nil {
		return m
	}
	if m.Kind() == survey.Ours {
		reply, _ := c.Ask(ctx, address, "SENTINEL", "CLUSTERS") // a user without this permission sees only shards
		m.Clusters = survey.TextsOf(reply)
	}
	if len(q.Names) > 0 {
		m.Masters = slices.DeleteFunc(m.Masters, func(x survey.Master) bool {
			return !slices.Contains(q.Names, x.Name) && !slices.Contains(q.Names, m.Owner(x.Name))
		})
	}
	if len(m.Masters) == 0 {
		return m
	}
	var names []string
	var commands [][]string
	for _, x := range m.Masters {
		names, commands = append(names, x.Name), append(commands, []string{"SENTINEL", "SENTINELS", x.Name})
	}
	if q.Detail {
		m.Sentinel = c.Sentinel(ctx, address, survey.Query{Masters: names, Deep: true, Explain: true})
		return m
	}
	for i, answer := range c.AskAll(ctx, address, commands) {
		m.Masters[i].Sentinels = survey.ListOf(answer.Value)
		if answer.Err != nil && !c.Only {
			m.Err = answer.Err // without its peers, the group would look complete when it is not
		}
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
