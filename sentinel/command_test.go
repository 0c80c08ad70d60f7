package sentinel

import (
	"bytes"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/command"
)

// Rule: K-1.1, K-1.2: the core handles every SENTINEL subcommand except HELP, and three other commands.
// The listener has resolved aliases by then.
func TestHandlersAreThoseOfTheTable(t *testing.T) {
	others := []string{"info", "publish", "role"}
	ofDaemon := []string{"help", "history", "proxy", "reload", "settings"}
	var want []string
	for _, cmd := range commands.All() {
		ours := cmd.Parent == commands.Must("sentinel") && !slices.Contains(ofDaemon, cmd.Name) || slices.Contains(others, cmd.FullName)
		if ours && cmd.AliasOf == nil {
			want = append(want, cmd.FullName)
		}
	}
	var got []string
	for name, h := range handlers {
		require.NotNil(t, h.run, name)
		got = append(got, name)
	}
	require.ElementsMatch(t, want, got)
}

// Rule: K-1.2, K-1.3, K-2.17.
func TestNewRequest(t *testing.T) {
	words := func(line string) [][]byte { return bytes.Fields([]byte(line)) }
	in, err := NewRequest(commands, 7, "me", words("Sentinel Primary mm"))
	require.NoError(t, err)
	require.Equal(t, Request{ID: 7, Client: "me", Command: commands.Must("sentinel|master"), Args: words("Sentinel Primary mm")}, in)
	for line, want := range map[string]string{
		"":                       "ERR unknown command '', with args beginning with: ",
		"sentinel Foo bar":       "ERR unknown subcommand 'Foo'. Try SENTINEL HELP.",
		"sentinel primary":       "ERR wrong number of arguments for 'sentinel|primary' command",
		"sentinel set mm quorum": "ERR wrong number of arguments for 'sentinel|set' command",
	} {
		_, err := NewRequest(commands, 1, "", words(line))
		require.EqualError(t, err, want)
	}
}

// Rule: C-84: a request's name does not reveal the new name of a renamed command.
func TestNameOfARequest(t *testing.T) {
	renamed := command.NewTable()
	require.NoError(t, renamed.Rename("sentinel", "hidden"))
	require.NoError(t, renamed.Rename("role", "sentinel"))
	for line, want := range map[string]string{
		"Hidden MYID": "sentinel", "SENTINEL": "role", "InFo": "InFo",
	} {
		in, err := NewRequest(renamed, 1, "", bytes.Fields([]byte(line)))
		require.NoError(t, err)
		require.Equal(t, want, string(in.Name()), line)
	}
}
