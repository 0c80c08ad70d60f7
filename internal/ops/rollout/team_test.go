package rollout

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/bootstrap"
)

const addUser = "echo 'user billing on ~*' >>own/server.conf"

// Rule: M-61, M-62.
func TestOutdatedCopy(t *testing.T) {
	s := runningSite(t)
	s.sh("cp -a own other", "cp -a own old", addUser, "echo second >>own/private/app.pass")
	s.must(bootstrap.Renew(s.path("own"), "m", time.Now()))
	s.applies("own")
	s.sh("echo 'hz 20' >>other/server.conf")
	require.ErrorContains(t, s.apply("other", Options{Skip: []string{"c"}, Overwrite: true, Force: true}), "would undo changes to server.conf that")
	require.Contains(t, s.output, "  - user billing on ~*")

	before := s.hosts["c"].files
	s.sh("tail -1 own/server.conf >>other/server.conf")
	s.applies("other", "c")
	require.NotEqual(t, s.file("a", "revision"), s.file("c", "revision"))
	s.applies("other")
	s.did("install c")
	require.Equal(t, []string{"manifest.json", "revision", "server.conf", "source.json"}, before.Changed(s.hosts["c"].files))

	require.NoError(t, s.apply("old", Options{Revert: true}))
	require.NotContains(t, s.file("a", "server.conf"), "billing")
}

// Rule: M-61.
func TestRunsOnDifferentHostsConflict(t *testing.T) {
	s := runningSite(t)
	s.sh("cp -a own other", liveEdit, "echo 'timeout 5' >>other/server.conf")
	s.applies("own", "c")
	s.applies("other", "a", "b")
	s.refuses("own", "would undo")
	s.refuses("other", "would undo")
}

// Rule: M-61.
func TestOlderBranch(t *testing.T) {
	s := runningSite(t)
	git := func(commands ...string) { s.sh("cd own", "git "+strings.Join(commands, "\ngit ")) }
	git("init -b main")
	s.sh(liveEdit)
	s.applies("own") // without commits
	git("add -A", "commit -m start", "branch old")
	s.sh(addUser, "mkdir own/scripts", "echo true >own/scripts/notify")
	s.applies("own")
	git("add -A", "commit -m user", "checkout old")
	s.sh("echo 'timeout 5' >>own/server.conf")
	s.refuses("own", "would undo changes to scripts/notify, server.conf")
	git("branch -D main")
	s.refuses("own", "would undo")

	// The recommended copy has the change.
	sources, err := Fetch(t.Context(), s.dial, "m", "a")
	require.NoError(t, err)
	s.must(bootstrap.Rebuild(s.path("new"), sources, time.Now()))
	s.applies("new")
	s.did("")

	git("checkout .", "merge HEAD@{1}", "rm -r scripts", "commit -m script")
	s.applies("own")
	require.Contains(t, s.file("a", "server.conf"), "billing")
	require.Empty(t, s.file("a", "scripts/notify"))
}

// Rule: M-61.
func TestUnreadableRepository(t *testing.T) {
	s := newSite(t)
	s.sh("echo damaged >.git")
	s.applies("own")
	s.applies("own")
	s.sh(liveEdit)
	s.refuses("own", "invalid gitfile format")
	s.follow("own", "--revert")
	require.Contains(t, fmt.Sprint(s.output), "Warning: git cannot show whether server.conf")
}

// Rule: M-61, M-62.
func TestPipeline(t *testing.T) {
	for options, prepare := range map[string]string{"-c core.autocrlf=true": "true", "--depth 1": "git -C job fetch --unshallow"} {
		t.Run(options, func(t *testing.T) {
			s := runningSite(t)
			pipeline := func(edits ...string) {
				s.sh(append(edits, "git -C own add -A", "git -C own commit --allow-empty -m edit", "rm -rf job", "git clone "+options+" file://$PWD/own job", prepare)...)
				s.applies("job")
			}
			pipeline("git init own")
			s.did("")
			require.Empty(t, s.sh("cat own/private/*.pass >secrets", "! git -C own grep -e 'PRIVATE KEY' -f ../secrets"))
			pipeline(addUser, liveEdit)
			password := s.file("a", "billing.pass")
			pipeline("sed -i 's/hz 20/hz 30/' own/server.conf")
			pipeline("git -C own revert -n HEAD")
			require.Contains(t, s.file("a", "server.conf"), "hz 20\n")

			// The operator's copy generates its own password for the user before it connects again.
			s.replaceCWithD()
			s.sh("git -C own add -A", "git -C own commit -m hosts")
			s.applies("own")
			pipeline("git -C own checkout removed")
			s.did("")
			require.Equal(t, password, s.file("d", "billing.pass"))
		})
	}
}

// Rule: M-61.
func TestShallowCloneCannotUndoAChange(t *testing.T) {
	s := runningSite(t)
	clone := func(edit string) {
		s.sh(edit, "git -C own add -A", "GIT_COMMITTER_DATE=2090-01-01T00:00:00Z git -C own commit -m edit", "rm -rf job", "git clone --depth 1 file://$PWD/own job")
	}
	clone("git init own")
	clone(liveEdit)
	s.applies("job")
	clone("echo 'timeout 5' >>own/server.conf")
	s.applies("job")
	require.NotContains(t, fmt.Sprint(s.output), "Warning")

	clone("sed -i 's/hz 20/hz 30/' own/server.conf")
	s.refuses("job", "git fetch --unshallow")
	s.sh("git -C job fetch --unshallow")
	s.applies("job")

	s.sh("echo 'user billing on ~*' >>job/server.conf") // a colleague does not commit this
	s.applies("job")
	clone("echo 'maxclients 500' >>own/server.conf")
	s.refuses("job", "git fetch --unshallow")
	s.sh("git -C job fetch --unshallow")
	s.refuses("job", "would undo changes to server.conf")
}

// Rule: M-62, M-63.
func TestRebuildAndReplaceTheCA(t *testing.T) {
	s := newSite(t)
	s.sh("mkdir own/scripts", "echo true >own/scripts/notify", "echo 'hz 5' >own/b/local.conf")
	s.applies("own")
	s.sh(addUser)
	s.applies("own", "c")
	require.NotContains(t, fmt.Sprintf("%s", s.hosts["a"].files), s.sh("cat own/private/ca.key"))

	s.hosts["b"].isDown = true
	sources, err := Fetch(t.Context(), s.dial, "m", "c")
	require.ErrorContains(t, err, "lacks some hosts' own files")
	s.must(bootstrap.Rebuild(s.path("new"), sources, time.Now()))
	s.applies("new", "b")
	s.hosts["b"].isDown = false
	s.applies("new")
	s.did("")
	require.Equal(t, "Only in own/private: ca.key\n", s.sh("! diff -r -x .applied -x local-proxy.crt -x local-proxy.key -x proxy-m.conf own new"))

	s.must(bootstrap.NewCA(s.path("new"), "m", time.Now()))
	s.sh("cp -a new shortcut")
	s.must(bootstrap.Renew(s.path("shortcut"), "m", time.Now()))
	s.refuses("shortcut", "would reject each other")
	s.applies("new")
	s.applies("shortcut")
}

// Rule: M-52, M-63.
func TestReplaceADeadHostWithoutTheCAKey(t *testing.T) {
	s := runningSite(t)
	s.hosts["c"].isDown = true
	s.sh("rm own/private/ca.key")
	s.must(bootstrap.NewCA(s.path("own"), "m", time.Now()))
	s.replaceCWithD()
	s.refuses("own", "apply once with --skip")
	require.ErrorContains(t, s.apply("own", Options{Skip: []string{"d"}}), "a removal is not safe")
	s.applies("own")
}

// Rule: M-52, M-63.
func TestCloneCompletesARemovalButCannotChangeTheEndpoint(t *testing.T) {
	s := runningSite(t)
	s.replaceCWithD()
	s.sh("cp -a own other")
	s.hosts["c"].isDown = true
	s.applies("own")
	s.hosts["c"].isDown = false
	s.applies("other")
	require.False(t, s.hosts["c"].runs)

	s.must(bootstrap.SetEndpoint(s.path("own"), "m", "redis.test", time.Now()))
	s.sh("cp own/private/group.json other/private")
	s.refuses("other", "not redis.test")
	s.applies("own")
	s.applies("other")
}
