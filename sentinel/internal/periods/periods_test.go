package periods

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: K-2.12.
func TestEachNameHasItsOwnField(t *testing.T) {
	var p Periods
	for name, value := range p.All() {
		require.Zero(t, value, name)
		*p.Find(strings.ToLower(name)) = time.Second
	}
	require.Nil(t, p.Find("unknown"))
}
