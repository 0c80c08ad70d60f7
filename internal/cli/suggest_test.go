package cli

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"
)

// Rule: O-142.
func TestSuggestedCommandsKeepTheConnectionOptions(t *testing.T) {
	for given, want := range map[string]string{
		"":                                     "",
		"--sentinel a:1 --sentinel b:2 --only": " --sentinel a:1 --sentinel b:2",
		"--profile a;b --tls -a secret":        " --profile 'a;b' --tls",
		"-u redis://ops:secret@h:1":            " --uri redis://ops@h:1",
		"--user ops --pass-file f --tls=false": " --tls=false --user ops --pass-file f",
		"-h h --user viewer --pass-file f":     " --host h --user admin --askpass",
	} {
		s, c := &session{}, &cobra.Command{}
		s.reach.register(c)
		require.NoError(t, c.ParseFlags(strings.Fields(given)))
		s.given = readGivenOptions(c)
		require.Equal(t, "run `gosentinel forget replica m h:1"+want+"` or `gosentinel apply m`",
			s.withOptions("run `gosentinel forget replica m h:1` or `gosentinel apply m`"), given)
	}
}
