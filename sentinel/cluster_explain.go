package sentinel

import (
	"fmt"
	"strings"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/wire/escape"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/status"
)

// explainCluster tells of each shard of a cluster how it does, in one sentence, and what
// the loss of each host would mean. As JSON it is the explanations of all shards.
//
// Rule: CL-83, K-2.19.
func (c *Core) explainCluster(id ReqID, rc *redisCluster, asJSON bool) {
	x := c.clusterOverview(rc)
	if asJSON {
		all := make([]status.Explanation, len(x.Shards))
		for k, name := range x.Shards {
			all[k], _ = c.Explanation(name)
		}
		text, _ := escape.Marshal(all) // it holds nothing that has no form
		c.reply(id, resp.Str(string(text)))
		return
	}
	var b strings.Builder
	if why := rc.unknown(); why != "" {
		fmt.Fprintf(&b, "%s: %s; %s\n", x.Name, x.State, why)
	} else {
		fmt.Fprintf(&b, "%s: %s; %d of %s up, %d needed; %d of %d slots assigned\n", x.Name, x.State, x.Up, plural.Count(len(x.Shards), "master"), x.Needed, x.Covered, cluster.Slots)
	}
	for _, i := range rc.refusingMasters() {
		b.WriteString(c.replicaName(i.addr) + ", the master of " + i.of.name + ", rejects queries (CLUSTERDOWN or LOADING)\n")
	}
	for _, name := range x.Shards {
		_, sentence := c.verdict(c.byName[name])
		b.WriteString(name + ": " + sentence + "\n")
	}
	for _, h := range x.Hosts {
		b.WriteString("without " + h.Host + ": " + h.Means + "\n")
	}
	c.reply(id, resp.Str(b.String()))
}

// unknown says why nothing is known of a cluster now; "" if something is.
//
// Rule: CL-82, CL-83.
func (rc *redisCluster) unknown() string {
	if rc.view != nil {
		return ""
	}
	if rc.noAnswer != "" {
		return rc.noAnswer
	}
	return "no node has replied yet"
}

// cluster tells what is done for a shard rests on: how the other masters are.
//
// Rule: CL-83.
func (e explainer) cluster() []status.Reason {
	c, m := e.c, e.m
	if m.shard == nil {
		return nil
	}
	o, up := c.decider(m.shard.of), 0
	r := status.Reason{Code: "cluster", OK: bearing(o.Majority()), Rule: "CL-31"}
	for k := range o.Shards {
		s := &o.Shards[k]
		if s.Master == cluster.Up {
			up++
			continue
		}
		how := "is unresponsive and may still be serving clients"
		switch {
		case s.Replaced:
			how = "has lost its address to another node"
		case s.Master == cluster.Dead:
			how = "refuses connections, so its process has stopped"
		}
		lastReply := "last reply: " + e.ago(s.HeardAt)
		shard := c.byName[s.Name]
		if shard != nil && shard.link.neverReplied() {
			lastReply = "no valid reply since monitoring began"
		}
		if len(r.Sub) < reasonsTold {
			r.Sub = append(r.Sub, status.Reason{Code: "shard", OK: status.Bad, Text: s.Name + " " + how + "; " + lastReply})
		}
	}
	need := len(o.Shards)/2 + 1
	r.Text = fmt.Sprintf("%d of %s of %s up, %d needed for a cluster election", up, plural.Count(len(o.Shards), "master"), m.shard.of.name, need)
	r.Data = facts("up", up, "size", len(o.Shards), "needed", need, "level", o.Level.String())
	if m.sdown {
		d := c.decide(m)
		r.Data["row"] = d.Row
		r.Sub = append(r.Sub, status.Reason{Code: "decision", OK: bearing(d.Act != cluster.Wait), Text: d.Because, Rule: "CL-31"})
	}
	return []status.Reason{r}
}
