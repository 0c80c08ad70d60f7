package rollout

import (
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPartialResultIsRecognizedByItsStatus(t *testing.T) {
	_, err := output(exec.Command("sh", "-c", "echo Error: any words >&2; exit 5"))
	require.EqualError(t, err, "any words")
	require.True(t, isPartial(err))

	_, err = output(exec.Command("sh", "-c", "echo incomplete on 1 of 3 Sentinels >&2; exit 1"))
	require.False(t, isPartial(err))
}
