package platform

import (
	"os"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLockEndsAlthoughAChildSharesTheDescriptor(t *testing.T) {
	holder, err := os.Open(t.TempDir())
	require.NoError(t, err)
	next, err := os.Open(holder.Name())
	require.NoError(t, err)
	defer next.Close()
	require.NoError(t, TryLock(holder))
	require.ErrorIs(t, TryLock(next), syscall.EWOULDBLOCK)

	inherited, err := syscall.Dup(int(holder.Fd())) // as fork copies it
	require.NoError(t, err)
	defer syscall.Close(inherited)
	UnlockAndClose(holder)
	require.NoError(t, TryLock(next))
}
