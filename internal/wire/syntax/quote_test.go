package syntax

import (
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: O-130.
func TestRedisWord(t *testing.T) {
	for _, tc := range []struct{ text, quoted, inShell string }{
		{"my-master/1", "my-master/1", "my-master/1"},
		{"", "''", ""},
		{"a b", "'a b'", "a b"},
		{"a;$(echo x)*", "'a;$(echo x)*'", "a;$(echo x)*"},
		{`a\n`, `'a\n'`, `a\n`},
		{"größe", "'größe'", "größe"},
		{`a\`, `"a\\"`, `a\`},
		{"it's", `"it's"`, "it's"},
		{"\xff$HOME`echo`", `"\xff\x24HOME\x60echo\x60"`, `\xff\x24HOME\x60echo\x60`},
	} {
		require.Equal(t, tc.quoted, RedisWord(tc.text))
		words, ok := Words("ACK " + tc.quoted)
		require.True(t, ok, tc.quoted)
		require.Equal(t, []string{"ACK", tc.text}, words)
		out, err := exec.Command("sh", "-c", "printf '[%s]' "+tc.quoted).Output()
		require.NoError(t, err)
		require.Equal(t, "["+tc.inShell+"]", string(out))
	}
}
