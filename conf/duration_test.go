package conf

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// Rule: C-163.
func TestCheckWarnsAboutImplausibleDurations(t *testing.T) {
	const head = "protected-mode yes\nsentinel monitor m 10.0.0.1 6379 2\n#gosentinel cluster c 10.0.0.2 7000 2\n"
	const implausible = "implausible-duration"
	for line, want := range map[string]string{
		"sentinel down-after-milliseconds m 5":           "down-after-short",
		"sentinel down-after-milliseconds m 30000000":    implausible,
		"sentinel failover-timeout m 180":                implausible,
		"sentinel failover-timeout m 1000":               "",
		"sentinel primary-reboot-down-after-period m 30": implausible,
		"sentinel master-reboot-down-after-period m 0":   "",
		"#gosentinel failover-limit m 3 3600":            implausible,
		"#gosentinel failover-limit m 3 1h":              "",
		"#gosentinel hold-while-streaming m 30 # why":    implausible,
		"#gosentinel refused-after m 60":                 implausible,
		"#gosentinel unreachable-after m 500":            implausible,
		"#gosentinel unreachable-after m 1s":             "",
		"#gosentinel unreachable-after m 30s":            "ineffective-setting",
		"#gosentinel wait-for-best-copy m 90":            implausible,
		"#gosentinel wait-for-best-copy m forever":       "",
		"#gosentinel cluster-set c failover-timeout 60":  implausible,
		"#gosentinel drain 5":                            implausible,
		"#gosentinel proxy a hold 10":                    implausible,
		"#gosentinel max-lag m 5":                        "",
	} {
		codes := ""
		for _, p := range check(head + line).Problems {
			codes += p.Code
		}
		assert.Equal(t, want, codes, line)
	}
}
