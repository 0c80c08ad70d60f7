//go:build darwin || freebsd

package platform

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

const (
	// StdinPath opens the standard input of the calling process.
	StdinPath = "/dev/fd/0"
	// DescriptorRoot is the directory into which paths such as /dev/stdout resolve.
	DescriptorRoot = "/dev/fd"
)

// The path is resolved at startup, because the lookup can fail once the file is replaced.
var executable, _ = os.Executable()

// Executable returns the path from which the program was started, or "" if it is
// unknown. After a package upgrade, the path refers to the new version.
func Executable() string { return executable }

// StopSelf sends SIGSTOP to this process.
func StopSelf() { _ = unix.Kill(os.Getpid(), unix.SIGSTOP) }

// Rlimit is a soft and a hard resource limit.
type Rlimit struct{ Cur, Max uint64 }

// FileLimit returns the limit on open files, and replaces it if want is not nil.
func FileLimit(want *Rlimit) (Rlimit, error) {
	var was unix.Rlimit
	err := unix.Getrlimit(unix.RLIMIT_NOFILE, &was)
	if err == nil && want != nil {
		err = unix.Setrlimit(unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: rlimitValue(want.Cur), Max: rlimitValue(want.Max)})
	}
	return Rlimit{Cur: uint64(was.Cur), Max: uint64(was.Max)}, err
}

// ReadAttribute fails, because this system does not have Linux's extended attributes.
func ReadAttribute(path, name string, data []byte) (int, error) { return 0, errors.ErrUnsupported }

// Exchange is needed only on hosts with systemd.
func Exchange(*os.File, string, *os.File, string) error { return errors.ErrUnsupported }
