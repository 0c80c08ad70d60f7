package survey

import (
	"cmp"
	"slices"
	"strings"

	"gosentinel/internal/rules/advice"
	"gosentinel/sentinel"
)

// This file derives the fields that releases up to 0.7.0 do not send. It is the only place that
// parses a Sentinel's sentences.
//
// Rule: O-142.

// withFieldsFromText completes a finding, whose text has the cause in its first sentence.
func (s *Sentinel) withFieldsFromText(f sentinel.Finding) sentinel.Finding {
	f.Text = withoutForce(f.Text)
	_, f.Step, _ = strings.Cut(f.Text, advice.Separator)
	f.Server = f.Address
	m := s.Master(f.Master)
	if f.Server == "" && m != nil && slices.Contains(strings.Fields(strings.ReplaceAll(f.Cause(), ": ", " ")), m.Fields.Address()) {
		f.Server = m.Fields.Address()
	}
	return f
}

// withoutForce removes the advice to force a blocked failover, which the diagnosis gives only where it is safe.
func withoutForce(text string) string {
	text, _, _ = strings.Cut(text, ", or run SENTINEL FAILOVER ")
	return text
}

func (s *Sentinel) completeExplanation(m *Master, e *sentinel.Explanation) {
	if e.Deployment != "" {
		return // a later release
	}
	e.Group, e.Sentence = cmp.Or(e.Group, s.guessGroup(m.Name)), withoutForce(e.Sentence)
	if e.Supervised {
		e.Deployment = advice.SupervisedAt(m.Fields["ip"])
	}
	for _, r := range e.Reasons {
		for _, sub := range r.Sub {
			if r.Code == "replicas" && sub.Data["verdict"] == "rejected" && sub.Data["because"] == nil {
				replica, _ := sub.Data["replica"].(string)
				sub.Data["because"] = strings.TrimPrefix(strings.TrimPrefix(sub.Text, replica+" rejected"), ": ")
			}
		}
	}
}

// guessGroup substitutes for the Group of an explanation. Redis Sentinel has no shards, and
// otherwise only the name shows one.
func (s *Sentinel) guessGroup(master string) string {
	if s.Kind() != Ours {
		return master
	}
	cluster, _, _ := strings.Cut(master, "/")
	return cluster
}

// withCauseAndFix completes a host that has only Means, in which the fix follows the last colon.
func withCauseAndFix(h sentinel.ClusterHost) sentinel.ClusterHost {
	if h.Cause != "" {
		return h
	}
	h.Cause = h.Means
	if at := strings.LastIndex(h.Means, ": "); at >= 0 && h.Fatal() {
		h.Cause, h.Fix = h.Means[:at], h.Means[at+2:]
	}
	return h
}
