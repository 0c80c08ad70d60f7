package process

import (
	"log/slog"
	"os"
	"strconv"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"
)

// maxCPUs is the number of bits in a unix.CPUSet.
const maxCPUs = 8 * int(unsafe.Sizeof(unix.CPUSet{}))

// BindToCPUs restricts the process to the CPUs in server_cpulist. It ignores an invalid list.
// It does nothing under a seccomp filter, which may kill the process for this system call
// (C-119).
func BindToCPUs(list string, log *slog.Logger) {
	if list == "" {
		return
	}
	set, ok := parseCPUList(list)
	if !ok {
		return
	}
	if filtered() {
		log.Warn("Ignoring server_cpulist because the process runs under a seccomp filter. Set the CPU affinity in the service manager instead.")
		return
	}
	threads, err := os.ReadDir("/proc/self/task")
	if err != nil {
		return
	}
	for _, thread := range threads {
		if id, err := strconv.Atoi(thread.Name()); err == nil {
			_ = unix.SchedSetaffinity(id, &set)
		}
	}
}

// parseCPUList reads a list such as `0-7:2,9`: numbers, ranges, ranges with a
// step.
func parseCPUList(list string) (set unix.CPUSet, ok bool) {
	for _, part := range strings.Split(list, ",") {
		part, step, hasStep := strings.Cut(strings.TrimSpace(part), ":")
		low, high, isRange := strings.Cut(part, "-")
		by := 1
		from, err := strconv.Atoi(low)
		to := from
		if err == nil && isRange {
			to, err = strconv.Atoi(high)
		}
		if err == nil && hasStep {
			by, err = strconv.Atoi(step)
		}
		if err != nil || from < 0 || to < from || by < 1 || to >= maxCPUs || hasStep && !isRange {
			return unix.CPUSet{}, false
		}
		for cpu := from; cpu <= to; cpu += by {
			set.Set(cpu)
		}
	}
	return set, set.Count() > 0
}

// filtered reports whether a system call filter watches this process.
func filtered() bool {
	status, err := os.ReadFile("/proc/self/status")
	return err != nil || !strings.Contains(string(status), "\nSeccomp:\t0\n")
}
