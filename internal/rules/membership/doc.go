// Package membership decides whether a server may join a group, and what the Sentinels' reports
// about it mean for its supervisor. It is pure. docs/spec/deployment.md has the rules.
package membership
