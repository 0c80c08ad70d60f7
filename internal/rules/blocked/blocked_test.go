package blocked_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/blocked"
)

// Rule: G-38.
func TestSelect(t *testing.T) {
	const list = `id=3 addr=10.0.0.7:4100 name= flags=b db=0 cmd=brpop user=default
id=4 addr=10.0.0.7:4101 name= flags=N db=0 cmd=brpop user=default
id=5 addr=10.0.0.7:4102 name= flags=b db=0 cmd=set user=default
id=6 addr=10.0.0.8:4103 name=gosentinel-proxy flags=b db=0 cmd=blpop user=app
id=7 addr=10.0.0.7:4104 name=cmd=set flags=bt db=0 cmd=xread user=app lib-name=flags=N
`
	require.Equal(t, []string{"3", "7"}, blocked.Select(list))
	require.Empty(t, blocked.Select(""))
}
