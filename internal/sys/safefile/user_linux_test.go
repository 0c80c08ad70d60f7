package safefile

import "golang.org/x/sys/unix"

// setFileUser sets the user with which the calling thread accesses files.
func setFileUser(uid int) error { return unix.Setfsuid(uid) }
