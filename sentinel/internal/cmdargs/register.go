package cmdargs

import (
	"slices"
	"strings"

	"gosentinel/conf"
	"gosentinel/internal/rules/membership"
	"gosentinel/sentinel/internal/hello"
	"gosentinel/sentinel/internal/refusal"
)

// Register has the arguments of SENTINEL REGISTER that follow the master's name.
type Register struct {
	Host       string
	Port       int
	RunID      string
	Conditions map[string]string

	isPortValid, areConditionsValid bool
}

// ParseRegister parses host port runid [CONDITION code text]... and never fails. The result is valid only if Check accepts it.
//
// Rule: K-2.28.
func ParseRegister(words [][]byte) Register {
	r := Register{Host: string(words[0]), RunID: string(words[2])}
	r.Port, r.isPortValid = hello.ParsePort(string(words[1]))
	r.Conditions, r.areConditionsValid = ParseConditions(words[3:])
	return r
}

// Check returns why the registration is rejected, or nil. isLoneNode says that the named master is a Redis Cluster node
// that is not monitored as a shard.
func (r Register) Check(isHostValid, isLoneNode bool) refusal.Reason {
	switch {
	case isLoneNode:
		return refusal.Quoted("ERR SENTINEL REGISTER is not supported for a Redis Cluster node that is monitored as a master")
	case !r.isPortValid || !conf.ValidRunID(r.RunID):
		return refusal.Quoted("ERR Invalid port or run ID for SENTINEL REGISTER")
	case !isHostValid:
		return refusal.Quoted("ERR Invalid host for SENTINEL REGISTER. A host name needs resolve-hostnames yes")
	case !r.areConditionsValid:
		return refusal.Quoted("ERR syntax error")
	}
	return nil
}

// ParseConditions returns the texts of [CONDITION code text]... by code. A later release may send other codes.
func ParseConditions(args [][]byte) (texts map[string]string, ok bool) {
	const clauseWords = 3
	texts = map[string]string{}
	for clause := range slices.Chunk(args, clauseWords) {
		if len(clause) != clauseWords || !strings.EqualFold(string(clause[0]), "condition") {
			return nil, false
		}
		texts[string(clause[1])] = membership.ConditionText(string(clause[2]))
	}
	return texts, true
}
