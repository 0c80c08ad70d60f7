//go:build !linux

package localproxy

import "syscall"

// asSibling has no effect, because only Linux has systemd.
func asSibling() *syscall.SysProcAttr { return nil }
