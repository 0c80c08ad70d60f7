package peermsg

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRunIDPrefix(t *testing.T) {
	for name, want := range map[string]string{
		"sentinel-0123abcd-cmd":    "0123abcd",
		"sentinel-0123abcd-pubsub": "",
		"sentinel-0123-cmd":        "",
		"0123abcd-cmd":             "",
	} {
		prefix, ok := RunIDPrefix(name)
		require.Equal(t, want, prefix)
		require.Equal(t, want != "", ok)
	}
}
