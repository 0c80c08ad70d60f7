package doctor

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNameMatchesEachOfItsAddresses(t *testing.T) {
	l := newLook(&Facts{Names: []Name{{Host: "db", Answers: [][]string{{"10.0.0.1", "fd00::1"}}}}})
	require.True(t, l.same("db:6379", "10.0.0.1:6379"))
	require.True(t, l.same("[fd00::1]:6379", "db:6379"))
	require.False(t, l.same("db:6380", "[fd00::1]:6379"))
	require.False(t, l.same("db:6379", "[fd00::2]:6379"))
}
