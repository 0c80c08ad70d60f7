package serverd

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
)

// readConfig adds the modules in ModuleDir, except those that the configuration loads. The entrypoint
// of the official Redis 8 image does that, and the supervisor replaces it.
//
// Rule: M-33.
func (o *Options) readConfig() (*serverConfig, error) {
	config, err := readServerConfig(o.Argv)
	if err != nil || o.ModuleDir == "" {
		return config, err
	}
	dir, _ := filepath.Abs(o.ModuleDir) // the server changes its directory
	entries, err := os.ReadDir(dir)
	if err != nil && !os.IsNotExist(err) { // most images have no modules
		return nil, fmt.Errorf("cannot list the modules: %w", err)
	}
	for _, entry := range entries {
		if filepath.Ext(entry.Name()) == ".so" && !slices.Contains(config.modules, entry.Name()) {
			config.lines = append(config.lines, joinWords([]string{"loadmodule", filepath.Join(dir, entry.Name())}))
		}
	}
	return config, nil
}
