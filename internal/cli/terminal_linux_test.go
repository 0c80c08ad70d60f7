package cli

import (
	"fmt"
	"os"
	"syscall"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"
)

// terminalWithInput returns a pseudo-terminal on which typed has been entered.
func terminalWithInput(t *testing.T, typed string) *os.File {
	t.Helper()
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	require.NoError(t, err)
	t.Cleanup(func() { keyboard.Close() })
	var locked, number uint32
	_, _, errno := syscall.Syscall(syscall.SYS_IOCTL, keyboard.Fd(), syscall.TIOCSPTLCK, uintptr(unsafe.Pointer(&locked)))
	require.Zero(t, errno)
	_, _, errno = syscall.Syscall(syscall.SYS_IOCTL, keyboard.Fd(), syscall.TIOCGPTN, uintptr(unsafe.Pointer(&number)))
	require.Zero(t, errno)
	terminal, err := os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|syscall.O_NOCTTY, 0)
	require.NoError(t, err)
	t.Cleanup(func() { terminal.Close() })
	_, err = keyboard.WriteString(typed)
	require.NoError(t, err)
	return terminal
}

// `ssh -tt` from a script creates a terminal without a size, which still converts newlines.
//
// Rule: M-40.
func TestBackupRefusesATerminalWithoutASize(t *testing.T) {
	backup := (&world{}).backup()
	backup.SetOut(terminalWithInput(t, ""))
	require.ErrorContains(t, backup.Args(backup, []string{"mymaster", "-"}), "is a terminal")
}
