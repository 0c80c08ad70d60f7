package platform

import (
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// SignalOnParentDeath makes the kernel signal a child when the thread that starts it ends.
func SignalOnParentDeath(attr *syscall.SysProcAttr, signal syscall.Signal) { attr.Pdeathsig = signal }

const (
	// StdinPath opens the standard input of the calling process.
	StdinPath = "/proc/self/fd/0"
	// DescriptorRoot is the directory into which paths such as /dev/stdout resolve.
	DescriptorRoot = "/proc"
)

// Executable returns a path to the running program that stays valid after a package upgrade.
func Executable() string { return "/proc/self/exe" }

// StopSelf sends SIGSTOP to the calling thread, to which the goroutine must be locked.
func StopSelf() { _ = unix.Tgkill(os.Getpid(), unix.Gettid(), unix.SIGSTOP) }

// Rlimit is a soft and a hard resource limit.
type Rlimit = unix.Rlimit

// FileLimit returns the limit on open files, and replaces it if want is not nil.
func FileLimit(want *Rlimit) (was Rlimit, err error) {
	err = unix.Prlimit(0, unix.RLIMIT_NOFILE, want, &was)
	return was, err
}

// ReadAttribute reads a Linux extended attribute of a file into data and returns its size.
func ReadAttribute(path, name string, data []byte) (int, error) {
	return unix.Getxattr(path, name, data)
}

// Exchange swaps two entries of open directories atomically.
func Exchange(dirA *os.File, a string, dirB *os.File, b string) error {
	return unix.Renameat2(int(dirA.Fd()), a, int(dirB.Fd()), b, unix.RENAME_EXCHANGE)
}
