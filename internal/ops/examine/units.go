package examine

import (
	"errors"
	"os"
	"path/filepath"

	"gosentinel/internal/ops/doctor"
)

// unitProcesses reads a mount of procfs. It finds none on a host without systemd.
func unitProcesses(proc string) (processes []doctor.UnitProcess) {
	dirs, _ := filepath.Glob(proc + "/[0-9]*") // the pattern is valid
	for _, dir := range dirs {
		cgroup, _ := os.ReadFile(dir + "/cgroup") // a process that has exited has no unit
		unit := doctor.UnitOf(string(cgroup))
		if unit == "" {
			continue
		}
		maps, err := os.ReadFile(dir + "/maps")
		if len(maps) > 0 || errors.Is(err, os.ErrPermission) {
			processes = append(processes, doctor.UnitProcess{Unit: unit, Maps: string(maps)})
		}
	}
	return processes
}
