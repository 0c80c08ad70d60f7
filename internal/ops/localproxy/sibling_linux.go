package localproxy

import "syscall"

// asSibling makes a new process the child of this one's parent. systemd fully supervises only its own children.
func asSibling() *syscall.SysProcAttr { return &syscall.SysProcAttr{Cloneflags: syscall.CLONE_PARENT} }
