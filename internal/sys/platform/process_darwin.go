package platform

import "syscall"

type rlimitValue = uint64

// SignalOnParentDeath does nothing, because macOS has no such signal. A child outlives a killed parent.
func SignalOnParentDeath(*syscall.SysProcAttr, syscall.Signal) {}
