package cmdargs

import (
	"slices"
	"strings"

	"gosentinel/internal/rules/membership"
)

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
