package testbed

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// SuspendTree stops a process and its descendants, and returns their IDs. A pid of 0 is no process.
func SuspendTree(pid int) []int {
	if pid <= 0 || syscall.Kill(pid, syscall.SIGSTOP) != nil {
		return nil
	}
	pids := []int{pid}
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	for _, list := range lists {
		text, _ := os.ReadFile(list) // the thread can have ended
		for _, field := range strings.Fields(string(text)) {
			child, _ := strconv.Atoi(field)
			pids = append(pids, SuspendTree(child)...)
		}
	}
	return pids
}
