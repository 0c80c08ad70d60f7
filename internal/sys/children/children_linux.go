package children

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// becomeSubreaper ignores a failure, because init then reaps the orphans.
func becomeSubreaper() { _ = unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) }

// childInfo is the start of a siginfo_t for SIGCHLD. unix.Siginfo does not expose the process ID.
type childInfo struct {
	_   [3]int32
	_   [0]uintptr // the union that follows is aligned for pointers
	pid int32
}

// peekExited returns the ID of a child that has exited, or 0. It leaves the child's status uncollected.
func peekExited() int {
	var info unix.Siginfo
	err := unix.Waitid(unix.P_ALL, 0, &info, unix.WEXITED|unix.WNOHANG|unix.WNOWAIT, nil)
	if err != nil {
		return 0
	}
	return int((*childInfo)(unsafe.Pointer(&info)).pid)
}
