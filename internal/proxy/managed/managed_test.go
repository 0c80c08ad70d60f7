package managed

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: P-120.
func TestJudge(t *testing.T) {
	const limits = "normal 0 0 0 slave 268435456 67108864 60 pubsub 33554432 8388608 60"
	for _, c := range []struct {
		name, value, current string
		same                 bool
	}{
		{keyspaceEvents, "Egx", "gxE", true},
		{keyspaceEvents, "KEAgx", "AKE", true},
		{keyspaceEvents, "Egx", "", false},
		{keyspaceEvents, "Ex", "gxE", false},
		{keyspaceEvents, "ex", "xE", false},
		{"maxmemory", "1GB", "1073741824", true},
		{"maxmemory", "1g", "1073741824", false},
		{"maxmemory", "17179869184gb", "0", false},
		{"appendonly", "YES", "yes", true},
		{"save", "", "", true},
		{"save", "", "3600 1", false},
		{"client-output-buffer-limit", "replica 256mb 64mb 60", limits, true},
		{"client-output-buffer-limit", "pubsub 256mb 64mb 60", limits, false},
		{"client-output-buffer-limit", "", limits, false},
		{"requirepass", "Secret", "secret", false},
		{"masterauth", "1kb", "1024", false},
	} {
		refusal := Apply.Judge([]Setting{{c.name, c.value}}, map[string]string{c.name: c.current})
		require.Equal(t, c.same, refusal == "", "%+v", c)
	}
	require.NotEmpty(t, Apply.Judge([]Setting{{"hz", "10"}, {"unknown", ""}}, map[string]string{"hz": "10"}))
}

func TestRefusalSaysWhereToMakeTheChange(t *testing.T) {
	require.Contains(t, Apply.Refusal("acl|deluser"), "'gosentinel apply'")
	require.Contains(t, Helm.Refusal("acl|deluser"), "auth.acl.existingSecret")
	require.Contains(t, Helm.Judge([]Setting{{keyspaceEvents, "Egx"}}, nil), "'helm upgrade' to set 'notify-keyspace-events Egx'")
	require.NotContains(t, Helm.Judge([]Setting{{"requirepass", "hunter2"}}, nil), "hunter2")
}

// Rule: P-120.
func TestOnlyManagedConfigurationIsGuarded(t *testing.T) {
	require.True(t, Apply.Guards("acl|deluser"))
	require.True(t, Helm.Guards("config|set"))
	require.False(t, Helm.Guards("config|get"))
	require.False(t, Operator.Guards("config|set"))
}
