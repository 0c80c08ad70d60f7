package advice

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/syntax"
)

// Rule: O-53a.
func TestNameIsNeverTakenForACommand(t *testing.T) {
	for _, name := range []string{"mm", "a`b", "a `reboot` b", "`id`", "it's \"a\" `*"} {
		ack, reset := Gosentinel("ack", name), "`SENTINEL RESET "+syntax.RedisWord(syntax.LiteralPattern(name))+"`"
		found := Suggestions("master "+name+" is held; run "+ack+", "+reset+" or "+Gosentinel("apply", "g"), []string{name})
		require.Equal(t, []Suggestion{
			{Quoted: ack, Command: ack[1 : len(ack)-1], Args: ack[len("`gosentinel ") : len(ack)-1], Connects: true},
			{Quoted: reset, Command: reset[1 : len(reset)-1]},
			{Quoted: "`gosentinel apply g`", Command: "gosentinel apply g", Args: "apply g"},
		}, found, name)
		require.Empty(t, Suggestions(name, []string{name}))
	}
}
