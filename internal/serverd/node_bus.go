package serverd

import (
	"context"

	"gosentinel/internal/rules/cluster"
)

// protectedBusSetting keeps Redis 8.12 and later from starting a node without tls-cluster.
const protectedBusSetting = "cluster-bus-port-protected-mode"

func (c *serverConfig) busTLS() cluster.BusTLS {
	return cluster.ReadBusTLS(func(name string) string { return c.value(name) })
}

// busSettings override the operator's, at the start and in every reload.
//
// Rule: M-106.
func (c *serverConfig) busSettings() []cluster.Setting {
	if !c.isNode() {
		return nil
	}
	return c.busTLS().RequiredSettings()
}

// busOptions must follow the operator's options on a command line.
func (c *serverConfig) busOptions() (options []string) {
	for _, setting := range c.busSettings() {
		options = append(options, "--"+setting.Name, setting.Value)
	}
	return options
}

// logBusSettings explains the settings that differ from the operator's explicit ones, or that clients can notice.
func (s *supervisor) logBusSettings(config *serverConfig) {
	for _, setting := range config.busSettings() {
		own := config.value(setting.Name)
		if own != "" && own != setting.Value {
			s.Log.Warn("overriding a setting that would open the cluster bus to clients without a certificate", "setting", setting.Name, "value", setting.Value)
		}
	}
	if config.isNode() && config.busTLS().RejectsResumingClients() {
		s.Log.Warn(cluster.ResumptionWarning)
	}
}

// permitPlainBus runs before the server starts. The directive cannot be in the operator's file, which
// must serve the servers before and after an upgrade.
//
// Rule: M-107.
func (s *supervisor) permitPlainBus(ctx context.Context) {
	if !s.config.isNode() || s.config.isOn("tls-cluster") || s.config.value(protectedBusSetting) != "" {
		return
	}
	// A server that lacks the setting would not start with it.
	if s.defaultSettings(ctx)[protectedBusSetting] != "yes" {
		return
	}
	s.Log.Warn("starting with " + protectedBusSetting + " no, because tls-cluster is off; only the cluster's hosts must be able to reach the bus port")
	s.config.options = append(s.config.options, "--"+protectedBusSetting, "no")
}
