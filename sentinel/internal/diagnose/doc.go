// Package diagnose turns facts about a master, its servers and its Sentinels into findings: conditions that an
// operator should know of before they cost a failover. It owns their codes, levels, wording and advice.
//
// The core gathers the facts. This package reads no clock and changes nothing in the core.
package diagnose
