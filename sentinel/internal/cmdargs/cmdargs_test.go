package cmdargs

import (
	"bytes"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"gosentinel/sentinel/internal/refusal"
)

func words(line string) [][]byte { return bytes.Fields([]byte(line)) }

func TestParseFailover(t *testing.T) {
	for line, want := range map[string]Failover{
		"":                        {},
		"force DryRun":            {Force: true, DryRun: true},
		"TO a 65535":              {Host: "a", Port: 65535},
		"TIMEOUT 100 COORDINATED": {Coordinated: true, Timeout: 100 * time.Millisecond},
	} {
		got, bad := ParseFailover(words(line))
		assert.Nil(t, bad, line)
		assert.Equal(t, want, got, line)
	}
}

func TestParseFailoverRejects(t *testing.T) {
	for line, want := range map[string]refusal.Reason{
		"FORCE FORCE":                  refusal.UnknownOption,
		"TO a":                         refusal.UnknownOption,
		"TIMEOUT 100":                  refusal.UnknownOption,
		"FORCE COORDINATED":            refusal.ForceCoordinated,
		"COORDINATED TIMEOUT 1 TO a 0": refusal.InvalidPort,
		"COORDINATED TIMEOUT 99":       refusal.InvalidTimeout{Value: "99"},
		"COORDINATED TIMEOUT x\x00y":   refusal.InvalidTimeout{Value: "x"},
	} {
		_, bad := ParseFailover(words(line))
		assert.Equal(t, want, bad, line)
	}
}

func TestFirstOption(t *testing.T) {
	assert.Equal(t, "QUORUM 2", FirstOption(words("QUORUM 2 other")).Redacted())
	assert.Equal(t, "auth-pass ******", FirstOption(words("auth-pass secret")).Redacted())
	assert.Nil(t, FirstOption(words("quorum")).Option)
	assert.Nil(t, FirstOption(words("unknown 1")).Option)
}

func TestScriptPathsStopAtAnInvalidOption(t *testing.T) {
	assert.Equal(t, []string{"/a"}, ScriptPaths(words("quorum 2 notification-script /a unknown 1 client-reconfig-script /b")))
}
