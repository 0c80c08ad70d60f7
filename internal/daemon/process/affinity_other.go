//go:build !linux

package process

import "log/slog"

// BindToCPUs logs that server_cpulist has no effect on this system.
func BindToCPUs(list string, log *slog.Logger) {
	if list != "" {
		log.Warn("Ignoring server_cpulist because it is supported only on Linux. Set the CPU affinity in the service manager instead.")
	}
}
