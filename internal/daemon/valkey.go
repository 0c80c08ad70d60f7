package daemon

import (
	"os"
	"path/filepath"
	"strings"

	"gosentinel/internal/daemon/listener"
)

const (
	// valkeyVersion is the release of Valkey whose INFO fields the program reports.
	valkeyVersion = "9.1.0"

	// productEnv is set to "valkey" by a wrapper that cannot pass on its own
	// name, such as a shell script.
	productEnv = "GOSENTINEL_PRODUCT"
)

// runsAsValkey reports whether the program was started in place of Valkey's Sentinel.
//
// Rule: R-2.
func runsAsValkey(argv0 string) bool {
	name := filepath.Base(argv0)
	hasValkeyName := strings.Contains(name, "valkey-sentinel") || strings.Contains(name, "valkey-server")
	return hasValkeyName || os.Getenv(productEnv) == "valkey"
}

// valkeyFacts returns nil unless the program runs as Valkey's Sentinel.
func (s *startup) valkeyFacts() *listener.ValkeyFacts {
	if !runsAsValkey(s.args[0]) {
		return nil
	}
	// A quoted value can contain line breaks, which would start another INFO field.
	zone := strings.NewReplacer("\r", " ", "\n", " ").Replace(s.set.AvailabilityZone)
	return &listener.ValkeyFacts{Version: valkeyVersion, Zone: zone, RedisCompatible: s.set.ExtendedRedisCompatibility}
}
