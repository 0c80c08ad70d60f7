package sentinel

import (
	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/wire/escape"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/status"
)

// explainCluster replies to SENTINEL EXPLAIN for a cluster. The text has one sentence for each shard and the effect of
// losing each host. The JSON form is the list of the shards' explanations.
//
// Rule: CL-83, K-2.19.
func (c *Core) explainCluster(id ReqID, rc *redisCluster, asJSON bool) {
	overview := c.clusterOverview(rc)
	if asJSON {
		all := make([]status.Explanation, len(overview.Shards))
		for k, name := range overview.Shards {
			all[k], _ = c.Explanation(name)
		}
		text, _ := escape.Marshal(all) // the type has no value that JSON cannot encode
		c.reply(id, resp.Str(string(text)))
		return
	}
	e := diagnose.ClusterExplanation{Overview: overview, IsUnknown: rc.View == nil, SeedError: rc.seedError}
	for _, i := range rc.refusingMasters() {
		e.Refusing = append(e.Refusing, c.subject(i))
	}
	for _, name := range overview.Shards {
		_, sentence := c.verdict(c.byName[name])
		e.Sentences = append(e.Sentences, sentence)
	}
	c.reply(id, resp.Str(e.Text()))
}

// cluster explains the state of the cluster's masters, because it determines whether a shard may be failed over.
// It returns nil for a master that is not a shard. A master that is not up is shown with the age of its last reply, if any.
//
// Rule: CL-83.
func (e explainer) cluster() []status.Reason {
	c, m := e.c, e.m
	if m.shard == nil {
		return nil
	}
	masters := diagnose.ClusterMasters{Cluster: m.shard.of.name, Outlook: c.decider(m.shard.of).Outlook, LastReply: map[string]string{}}
	for _, s := range masters.Outlook.Shards {
		if shard := c.byName[s.Name]; s.Master != cluster.Up && (shard == nil || !shard.link.pings.NeverReplied()) {
			masters.LastReply[s.Name] = e.ago(s.HeardAt)
		}
	}
	if m.sdown {
		masters.Decision = new(c.shardDecision(m))
	}
	return []status.Reason{masters.Reason()}
}
