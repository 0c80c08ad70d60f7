package platform

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// SignalOnParentDeath makes the kernel signal a child when the thread that starts it ends.
func SignalOnParentDeath(attr *syscall.SysProcAttr, signal syscall.Signal) { attr.Pdeathsig = signal }

// AdoptOrphans makes this process the parent of its orphaned descendants. If that fails, init reaps them.
func AdoptOrphans() { _ = unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) }
