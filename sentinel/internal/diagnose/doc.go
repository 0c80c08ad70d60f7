// Package diagnose turns facts about a master, its servers and its Sentinels into findings: conditions that an
// operator should know of before they cost a failover. It owns their codes, levels, wording and advice.
//
// The core gathers the facts. This package reads no clock and changes nothing in the core.
//
// A Snapshot has the facts about one master, and Self those about this Sentinel. Their Findings methods apply
// the rules. Three types keep state between snapshots: Log decides which findings to log, Fleet tracks the
// proxies that cannot log in, and BadHellos remembers dropped hellos.
//
// To add a finding, add its Code, a rule that Snapshot.Findings calls, and a row in docs/guides/troubleshooting.md
// and in G-9. If the rule needs a new fact, add a field here and set it in sentinel/finding_facts.go.
package diagnose
