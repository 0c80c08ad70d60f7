package settings

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/admin"
)

// Rule: O-111.
func TestCommandsPutScriptsFirstAndConvertUnits(t *testing.T) {
	assignments, err := ParseAssignments(strings.Fields("down-after=1.5s auth-pass - notification-script /x"), false,
		func(_, _ string) (string, error) { return "secret", nil })
	require.NoError(t, err)
	o := change{Change: Change{Names: []string{"m"}}}
	require.Equal(t, [][]string{strings.Fields("SENTINEL SET m notification-script /x down-after-milliseconds 1500 auth-pass secret")},
		o.commands(&memberSettings{Member: &admin.Member{}}, assignments))
}

// Rule: O-111.
func TestComparisonMasksFingerprints(t *testing.T) {
	key := settingKey{"", "sentinel-pass"}
	var read []*memberSettings
	for _, fingerprint := range []string{"sha256:1", "sha256:2", "sha256:1"} {
		read = append(read, &memberSettings{Member: &admin.Member{}, values: map[settingKey]settingValue{key: {value: fingerprint, secret: true}}})
	}
	x := compareSetting(key, read)
	require.True(t, x.Differs)
	require.Equal(t, []Value{{Value: "****** (1)", Sentinels: []string{"", ""}}, {Value: "****** (2)", Sentinels: []string{""}}}, x.Values)
}
