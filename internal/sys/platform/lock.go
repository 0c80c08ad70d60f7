package platform

import (
	"os"
	"syscall"
)

// TryLock takes an exclusive lock on a file or directory. It returns syscall.EWOULDBLOCK if the lock is held.
func TryLock(file *os.File) error {
	return syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
}

// UnlockAndClose releases a file's lock and closes it. Closing alone is not enough: a child process shares
// every descriptor between fork and exec, and would hold the lock for that long.
func UnlockAndClose(file *os.File) {
	_ = syscall.Flock(int(file.Fd()), syscall.LOCK_UN) // some network file systems cannot lock at all
	file.Close()
}
