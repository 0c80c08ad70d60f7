package platform

import "syscall"

type rlimitValue = int64

// SignalOnParentDeath makes the kernel signal a child when this process ends.
func SignalOnParentDeath(attr *syscall.SysProcAttr, signal syscall.Signal) { attr.Pdeathsig = signal }
