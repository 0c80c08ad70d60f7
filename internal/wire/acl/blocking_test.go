package acl

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// integration/versions compares the decision with real servers. These are the forms that only files have.
//
// Rule: M-39.
func TestMissingForBlockingPops(t *testing.T) {
	const both, unblock = "+client|id +client|unblock", "+client|unblock"
	for _, tc := range []struct{ rules, missing, onRedis6 string }{
		{"on,~*,+@all,-@dangerous", unblock, both},
		{"on,~*,+@all,-@dangerous,+client|unblock", "", "+client|id"},
		{"ON,allkeys,+BLPOP", both, both},
		{"on,~*,+blmpop,+bzmpop", both, ""},
		{"on,~*,allcommands", "", ""},
		{"on,~*,allcommands,-client", both, both},
		{"on,~*,+@list,nocommands", "", ""},
		{"on,~*,+@list,reset,on,~*", "", ""},
		{"on,~*,reset,on,+@list", "", ""},
		{"on,~*,+@list,resetkeys", "", ""},
		{"on,%R~*,&a~b,+@list", "", ""},
		{"on,~*,+@list,-@blocking", "", ""},
		{"off,~*,+@list", "", ""},
		{"on,(~a +blpop),+client|id", unblock, unblock},
		{"on,(~a,+ping),+blpop", "", ""},
		{"on,~a),+blpop,(+client)", "", ""},
	} {
		rules := strings.Split(tc.rules, ",")
		require.Equal(t, tc.missing, strings.Join(MissingForBlockingPops(rules, ServerVersion{}), " "), tc.rules)
		require.Equal(t, tc.onRedis6, strings.Join(MissingForBlockingPops(rules, ServerVersion{Major: 6, Minor: 2}), " "), tc.rules)
	}
}

// Rule: M-39.
func TestBlockingMovesCountWhereTheyExist(t *testing.T) {
	for _, rule := range []string{"+blmovem", "+bzmove"} {
		rules := []string{"on", "~*", "+client|id", rule}
		require.Equal(t, []string{"+client|unblock"}, MissingForBlockingPops(rules, ServerVersion{Major: 8, Minor: 12}))
		require.Empty(t, MissingForBlockingPops(rules, ServerVersion{Major: 8, Minor: 8}))
		require.Empty(t, MissingForBlockingPops(rules, ServerVersion{Valkey: true, Major: 9, Minor: 2}))
	}
}
