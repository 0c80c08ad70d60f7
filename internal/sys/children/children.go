package children

import (
	"os"
	"os/exec"
	"os/signal"
	"sync"
	"syscall"
)

var (
	mu       sync.Mutex
	starting int                   // calls of Start whose child has no known ID yet
	owned    = map[*exec.Cmd]int{} // the process IDs that Wait collects

	wake = make(chan os.Signal, 1)
)

// Start starts cmd. If it succeeds, the caller must call Wait promptly.
func Start(cmd *exec.Cmd) error {
	update(func() { starting++ })
	err := cmd.Start() // without the lock, because a stalled disk can block it
	update(func() {
		starting--
		if err == nil {
			owned[cmd] = cmd.Process.Pid
		}
	})
	return err
}

// Wait is cmd.Wait for a command from Start.
func Wait(cmd *exec.Cmd) error {
	defer update(func() { delete(owned, cmd) })
	return cmd.Wait()
}

// Run starts cmd and waits for it.
func Run(cmd *exec.Cmd) error {
	err := Start(cmd)
	if err != nil {
		return err
	}
	return Wait(cmd)
}

// update changes the bookkeeping and wakes the reaper, which may have been waiting for that change.
func update(change func()) {
	mu.Lock()
	defer mu.Unlock()
	change()
	select {
	case wake <- syscall.SIGCHLD:
	default:
	}
}

// ReapIfInit reaps orphans from now on if this is the first process of a container.
func ReapIfInit() {
	if os.Getpid() == 1 {
		startReaper()
	}
}

// AdoptOrphans makes this process the parent of its orphaned descendants, and reaps them from now on.
func AdoptOrphans() {
	becomeSubreaper()
	startReaper()
}

var startReaper = sync.OnceFunc(func() {
	signal.Notify(wake, syscall.SIGCHLD)
	go func() {
		for {
			for reapOne() {
			}
			<-wake
		}
	}()
})

// reapOne collects one orphan that has exited. It stops at a child that belongs to Wait.
func reapOne() bool {
	mu.Lock()
	defer mu.Unlock()
	pid := peekExited()
	if pid == 0 || starting > 0 {
		return false
	}
	for _, own := range owned {
		if own == pid {
			return false
		}
	}
	reaped, _ := syscall.Wait4(pid, nil, syscall.WNOHANG, nil) // the next signal retries after an error
	return reaped == pid
}
