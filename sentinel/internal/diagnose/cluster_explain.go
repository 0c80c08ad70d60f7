package diagnose

import (
	"fmt"
	"strings"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/rules/cluster"
	"gosentinel/quorum"
	"gosentinel/sentinel/status"
)

// ClusterExplanation has the facts for the text that explains a whole cluster.
//
// Rule: CL-83, K-2.19.
type ClusterExplanation struct {
	Overview status.ClusterOverview
	// IsUnknown means that no node has reported the topology. SeedError says why, or is "".
	IsUnknown bool
	SeedError string
	// Refusing are the masters that reject queries.
	Refusing []Subject
	// Sentences has the sentence of each shard's verdict, in the order of Overview.Shards.
	Sentences []string
}

// Text returns a headline, then one line for each refusing master, shard and host.
func (e *ClusterExplanation) Text() string {
	var b strings.Builder
	o := &e.Overview
	if e.IsUnknown {
		fmt.Fprintf(&b, "%s: %s; %s\n", o.Name, o.State, whyTopologyUnknown(e.SeedError))
	} else {
		fmt.Fprintf(&b, "%s: %s; %d of %s up, %d needed; %d of %d slots assigned\n",
			o.Name, o.State, o.Up, plural.Count(len(o.Shards), "master"), o.Needed, o.Covered, cluster.Slots)
	}
	for _, m := range e.Refusing {
		b.WriteString(m.Address() + ", the master of " + m.Master + ", rejects queries (CLUSTERDOWN or LOADING)\n")
	}
	for k, name := range o.Shards {
		b.WriteString(name + ": " + e.Sentences[k] + "\n")
	}
	for _, h := range o.Hosts {
		b.WriteString("without " + h.Host + ": " + h.Means + "\n")
	}
	return b.String()
}

// ClusterMasters is the state of all masters of a cluster, on which the decision about one shard rests.
//
// Rule: CL-83.
type ClusterMasters struct {
	Cluster string
	Outlook *cluster.Outlook
	// LastReply says, by shard, how long ago its master replied. It lacks those that have never replied.
	LastReply map[string]string
	// Decision is nil while the shard's master is up.
	Decision *cluster.Decision
}

// Reason returns the reason that counts the masters and describes those that are down.
func (c *ClusterMasters) Reason() status.Reason {
	o, up := c.Outlook, 0
	r := status.Reason{Code: "cluster", OK: goodIf(o.Majority()), Rule: "CL-31"}
	for k := range o.Shards {
		switch s := &o.Shards[k]; {
		case s.Master == cluster.Up:
			up++
		case len(r.Sub) < maxListedNodes:
			r.Sub = append(r.Sub, status.Reason{Code: "shard", OK: status.Bad, Text: c.describeDown(s)})
		}
	}
	need := quorum.Majority(len(o.Shards))
	r.Text = fmt.Sprintf("%d of %s of %s up, %d needed for a cluster election", up, plural.Count(len(o.Shards), "master"), c.Cluster, need)
	r.Data = map[string]any{"up": up, "size": len(o.Shards), "needed": need, "level": o.Level.String()}
	if d := c.Decision; d != nil {
		r.Data["row"] = d.Row
		r.Sub = append(r.Sub, status.Reason{Code: "decision", OK: goodIf(d.Act != cluster.Wait), Text: d.Because, Rule: "CL-31"})
	}
	return r
}

func (c *ClusterMasters) describeDown(s *cluster.Lookout) string {
	how := "is unresponsive and may still be serving clients"
	switch {
	case s.Replaced:
		how = "has lost its address to another node"
	case s.Master == cluster.Dead:
		how = "refuses connections, so its process has stopped"
	}
	ago, hasReplied := c.LastReply[s.Name]
	if !hasReplied {
		return s.Name + " " + how + "; no valid reply since monitoring began"
	}
	return s.Name + " " + how + "; last reply: " + ago
}
