package hostplan

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func sealed(namesAndTexts ...string) Files {
	f := Files{}
	for pair := range slices.Chunk(namesAndTexts, 2) {
		f[pair[0]] = []byte(pair[1])
	}
	f.Seal(nil)
	return f
}

// Rule: M-51.
func TestMergeFindsOnlyEditsThatWouldBeLost(t *testing.T) {
	host := sealed("plain", "1", "edited", "1", "agreed", "1", "dropped", "1")
	host["edited"], host["agreed"], host["own"] = []byte("x"), []byte("2"), []byte("x")
	result, edited, err := host.Merge(sealed("plain", "2", "edited", "2", "agreed", "2"))
	require.NoError(t, err)
	require.Equal(t, []string{"edited"}, edited)
	require.Equal(t, []string{"agreed", "edited", ManifestName, "own", "plain"}, result.Names())
}

// Rule: M-52.
func TestDescriptionHasNoSecrets(t *testing.T) {
	for _, line := range []string{
		"user a on >hunter2", "USER a on hunter2", `user a ">x hunter2"`, `user a ">hunter2`, "usr a on >hunter2", "requirpass hunter2",
		"sentinel auth-pass m hunter2", "#gosentinel hello-secret hunter2", "#gosentinel proxy app master-pass hunter2",
		"#gosentinel proxy app sentinel redis://u:hunter2@h", "rename-command CONFIG hunter2", "API_TOKEN=hunter2",
	} {
		text := strings.Join(sealed("a.conf", "", "a.pass", "x").Describe(sealed("a.conf", "hz 5\n"+line, "a.pass", "hunter2")), "\n")
		require.NotContains(t, text, "hunter2")
		require.Contains(t, text, "+ hz 5")
	}
}

// Rule: M-52.
func TestRotationNeedsEveryStep(t *testing.T) {
	steps := []string{"old", "old\nnew", "new\nold", "new"}
	for from := range steps {
		for to := from; to < len(steps); to++ {
			reason := sealed("peer.pass", steps[from]).Incompatibility(sealed("peer.pass", steps[to]))
			require.Equal(t, to > from+1, reason != "", "%d to %d", from, to)
		}
	}
}

// Rule: M-52.
func TestRestartsAreNeededAndSafe(t *testing.T) {
	files := func(monitor, included string) Files {
		return sealed("sentinel.conf", "include /etc/l*.conf\nsentinel monitor m "+monitor, "local.conf", included)
	}
	before := files("a 1 2", "")
	require.Zero(t, before.Restarts(files("b 1 2\nsentinel known-replica m c 1", "# comment")))
	require.Equal(t, Restarts{Reload: true, Consensus: true}, before.Restarts(files("a 1 3", "")))
	require.Equal(t, Restarts{Reload: true, Consensus: true}, before.Restarts(files("a 1 2", "#gosentinel sync-replicas m 1")))
	require.Equal(t, Restarts{Reload: true}, before.Restarts(files("a 1 2", "user u on >secret")))
	require.Equal(t, []string{"+ requirepass ***"}, before.SentinelRestartReasons(files("a 1 2", "user u on\nrequirepass secret")))
	withUsers := func(users string) Files { return sealed("sentinel.conf", "aclfile /etc/users.acl", "users.acl", users) }
	require.Equal(t, Restarts{Sentinel: true}, withUsers("user u on").Restarts(withUsers("user u off")))
	require.Equal(t, Restarts{Sentinel: true}, before.Restarts(files("a 1 2", "#gosentinel http no")))

	ready, broken := State{Host: "a", SentinelRuns: true, ServerReady: true, Ready: true}, State{Host: "b", SentinelRuns: true}
	group := []State{ready, broken, {Host: "c"}}
	require.Contains(t, ready.Obstacle(Restarts{Server: true}, group), "b is not ready")
	require.Contains(t, ready.Obstacle(Restarts{Reload: true, Consensus: true}, group), "b is not ready")
	require.Empty(t, ready.Obstacle(Restarts{Reload: true}, group))
	require.Contains(t, broken.Obstacle(Restarts{Sentinel: true}, group), "c is not ready")
	require.Empty(t, ready.Obstacle(Restarts{}, group))
	require.Empty(t, broken.Obstacle(Restarts{Server: true}, group))
	require.Empty(t, broken.Obstacle(Restarts{Sentinel: true}, group[1:]), "nothing is serving")
}

// Rule: M-52.
func TestHostsKeepTheirPortsAndTLS(t *testing.T) {
	const running = "port 0\ntls-port 6379\ntls-replication yes\n"
	for _, name := range []string{"server.conf", "sentinel.conf"} {
		refusal := func(edit string) string { return sealed(name, running).Incompatibility(sealed(name, running+edit)) }
		require.Contains(t, refusal("TLS-Port 7000"), name+" changes port 6379 with TLS to port 7000 with TLS")
		require.Contains(t, refusal("tls-replication no\nport 6379"), "to port 6379 without TLS")
		require.Empty(t, refusal("port 7000"), "the hosts do not use an additional port")
		require.Empty(t, refusal(`tls-port "6379"`))
	}
}

// Rule: M-52.
func TestDifferenceShowsRepeatedAndMovedLines(t *testing.T) {
	const before = "hz 1\nhz 2\n"
	require.Equal(t, []string{"+ hz 1"}, Difference([]byte(before), []byte(before+"hz 1")))
	require.Equal(t, []string{"- hz 1"}, Difference([]byte(before+"hz 1"), []byte(before)))
	require.Equal(t, []string{"- hz 1", "+ hz 1"}, Difference([]byte(before), []byte("hz 2\nhz 1")))
}

func TestDifferenceShowsRolesButNoPasswords(t *testing.T) {
	added := Difference(nil, []byte("user u on >secret role=a,b\nrole a +get secret"))
	require.Equal(t, []string{"+ user u on *** role=a,b", "+ role a +get ***"}, added)
}

// Rule: M-63.
func TestRisksToData(t *testing.T) {
	for name, tc := range map[string]struct {
		edit func(replica, master *DataChange)
		want string
	}{
		"a full cache restarts":        {func(r, _ *DataChange) { r.Restarts = true }, ""},
		"a limit rises":                {func(r, _ *DataChange) { r.After.MaxMemory = 101 }, ""},
		"a limit is removed":           {func(r, _ *DataChange) { r.After.MaxMemory = 0 }, ""},
		"a lower limit fits":           {func(r, m *DataChange) { r.After.MaxMemory, m.Usage.UsedBytes = 50, 40 }, ""},
		"a skipped host catches up":    {func(r, _ *DataChange) { r.Before.MaxMemory, r.Usage.MaxMemory = 200, 200 }, ""},
		"an empty replica gets a typo": {func(r, _ *DataChange) { r.After.MaxMemory, r.Usage.UsedBytes = 4, 0 }, "would evict"},
		"a restart undoes CONFIG SET":  {func(r, m *DataChange) { r.Restarts, r.Usage.MaxMemory, m.Usage.MaxMemory = true, 0, 0 }, "would evict"},
		"no server runs":               {func(r, m *DataChange) { r.After.MaxMemory, r.Usage, m.Usage = 4, nil, nil }, "no running server"},
		"a database is dropped":        {func(r, _ *DataChange) { r.After.Databases = 3 }, "database 3 has keys"},
		"one of two copies moves":      {func(r, _ *DataChange) { r.After.Dir = "/new" }, ""},
		"the only copy moves":          {func(r, m *DataChange) { r.After.Dir, m.State.ServerReady = "/new", false }, "no other server"},
		"the only copy is renamed":     {func(r, m *DataChange) { r.After.FileNames, m.State.ServerReady = "new", false }, "no other server"},
	} {
		var group []DataChange
		for _, host := range []string{"replica", "master"} {
			storage := Storage{MaxMemory: 100, Databases: 16}
			group = append(group, DataChange{
				State:  State{Host: host, ServerReady: true, IsMaster: host == "master"},
				Before: storage, After: storage, Usage: &Usage{MaxMemory: 100, UsedBytes: 102, Databases: 4},
			})
		}
		tc.edit(&group[0], &group[1])
		risks := strings.Join(group[0].Risks(group), "")
		require.Equal(t, tc.want == "", risks == "", name)
		require.Contains(t, risks, tc.want, name)
	}
}
