package doctor

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/syntax"
)

// pasted runs a fix in sh with stand-ins for the programs, and returns the commands that
// ran, each argument in brackets. Anything else that the shell tries to run fails the test.
func pasted(t *testing.T, fix string) string {
	t.Helper()
	const standIns = `set -e; PATH=/nonexistent; show() { printf '[%s]' "$@"; echo; }; chmod() { show "$@"; }; sleep() { :; }` + "\n"
	cmd := exec.Command("sh", "-c", standIns+strings.ReplaceAll(fix, "redis-cli ", "show "))
	cmd.Dir, cmd.Env = t.TempDir(), []string{"AUTH_PASS=a b", "MASTERAUTH=m", "SENTINEL_PASS=s"}
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s\n%s", fix, out)
	return string(out)
}

// fixes are the commands that pasting all fixes runs.
func fixes(t *testing.T, f *Facts) (ran string) {
	t.Helper()
	for _, r := range Run(f, Checks) {
		for _, found := range r.Findings {
			ran += pasted(t, found.Fix)
		}
	}
	return ran
}

// Rule: O-74.
func TestShellWord(t *testing.T) {
	for _, text := range []string{"", "plain", "+config|rewrite", "&a", ">p", "~*", "it's", "a b;c", "$(x)`y`", `\"`, "a\x1bb\xffc", "é", "#", "!x", "a{1,2}"} {
		require.Equal(t, "["+text+"]\n", pasted(t, "show "+syntax.ShellWord(text)))
	}
	require.Empty(t, pasted(t, note("a\nb")[0]))
}

// No fix runs any part of a master's name.
//
// Rule: O-74.
func TestFixesQuoteNames(t *testing.T) {
	const name = "m';x|$(y)&*"
	for _, tc := range append(ofSentinels[:len(ofSentinels):len(ofSentinels)], ofInstances...) {
		f := sound()
		all(f, func(m *Master) { m.Name = name })
		for i := range f.Instances {
			f.Instances[i].Master = name
		}
		tc.change(f)
		ran := fixes(t, f)
		require.Equal(t, strings.Count(ran, "[m'"), strings.Count(ran, "["+name+"]"))
	}
}

// own gives each Sentinel a value of one setting.
func own(f *Facts, master, name string, row Fields, values ...string) {
	for i, value := range values {
		f.Sentinels[i].Settings = map[string]map[string]Fields{master: {name: with(row, "value", value)}}
	}
}

// Rule: O-74.
func TestWhatFixesRun(t *testing.T) {
	const third, acl = "[-h][10.0.1.3][-p][26379][SENTINEL]", "[-h][10.0.0.2][-p][6379][ACL]"
	settable := Fields{"settable": "yes", "source": "runtime"}
	for name, tc := range map[string]struct {
		change     func(f *Facts)
		found, ran string
	}{
		"two servers keep accepting writes": {func(f *Facts) {
			all(f, func(m *Master) { m.Replicas[1]["master-link-status"] = "err" })
			f.Instances[0].Config["min-replicas-to-write"] = "0"
		}, "info unfenced mm", ""},
		"a second master is not wiped": {func(f *Facts) { all(f, func(m *Master) { m.Replicas[1]["role-reported"] = "master" }) }, "error two-masters 10.0.0.3:6379", ""},
		"a password that works for the master is kept": {func(f *Facts) {
			f.Instances[1].Barred, f.Instances[1].Rights, f.Instances[1].Needs, f.Instances[1].Config["aclfile"] = "WRONGPASS", nil, []string{"+ping"}, "/users.acl"
		}, "error sentinel-auth 10.0.0.2:6379", acl + "[SETUSER][sentinel][+ping]\n" + acl + "[SETUSER][sentinel][&__sentinel__:hello]\n" + acl + "[SETUSER][sentinel][on][>a b]\n" + acl + "[SAVE]\n"},
		"a missing permission is not a wrong password": {func(f *Facts) {
			f.Instances[1].Rights[1].Answer, f.Instances[1].Config["aclfile"] = "NOPERM channel", "/users.acl"
			all(f, func(m *Master) { m.Replicas[0]["flags"] = "s_down,slave" })
		}, "error sentinel-acl 10.0.0.2:6379", acl + "[SETUSER][sentinel][&__sentinel__:hello]\n" + acl + "[SAVE]\n"},
		"a backlog does not exhaust memory": {func(f *Facts) { f.Instances[0].Rate, f.Instances[1].Info["maxmemory"] = 1e6, "200000000" }, "warning backlog 10.0.0.1:6379", ""},
		"own option": {func(f *Facts) { own(f, "mm", "gosentinel-max-lag", settable, "5", "5", "0") },
			"warning disagree-settings mm", third + "[SET][mm][gosentinel-max-lag][5]\n"},
		"own list": {func(f *Facts) { own(f, "mm", "gosentinel-candidate", settable, "a:1 never", "a:1 never", "b:1 never") },
			"warning disagree-settings mm", third + "[SET][mm][gosentinel-candidate][b:1][normal]\n" + third + "[SET][mm][gosentinel-candidate][a:1][never]\n"},
		"own global":                 {func(f *Facts) { own(f, "", "gosentinel-hello-auth", Fields{}, "require", "require", "watch") }, "warning disagree-settings Sentinels", ""},
		"own local":                  {func(f *Facts) { own(f, "", "gosentinel-http", Fields{"local": "yes"}, "a", "b", "c") }, "", ""},
		"a digest is not a password": {func(f *Facts) { own(f, "mm", "auth-pass", with(settable, "secret", "yes"), "a", "a", "b") }, "warning disagree-settings mm", ""},
	} {
		t.Run(name, func(t *testing.T) {
			f := sound()
			tc.change(f)
			require.Equal(t, tc.found, strings.Join(told(Run(f, Checks)), ", "))
			require.Equal(t, tc.ran, fixes(t, f))
		})
	}
}

// The majority has a bad quorum: aligning the third Sentinel with it would undo the other fix.
//
// Rule: O-74.
func TestFixesAgree(t *testing.T) {
	f := sound()
	f.Sentinels[0].Masters[0].Fields["quorum"], f.Sentinels[1].Masters[0].Fields["quorum"] = "1", "1"
	ran := fixes(t, f)
	require.Contains(t, ran, "[quorum][2]")
	require.NotContains(t, ran, "[quorum][1]")
}

// Rule: O-74.
func TestForgetWaitsUntilItIsAccepted(t *testing.T) {
	for quiet, waits := range map[string]bool{"2000": true, "31000": false} {
		f := sound()
		m := &f.Sentinels[0].Masters[0]
		m.Sentinels = append(m.Sentinels, Fields{"ip": "10.0.1.4", "port": "0", "last-hello-message": quiet})
		var fix string
		for _, r := range Run(f, Checks) {
			if r.Check == "stale-sentinels" {
				fix = r.Findings[0].Fix
			}
		}
		before, _, forgets := strings.Cut(fix, "SENTINEL FORGET")
		require.True(t, forgets, fix)
		require.Equal(t, waits, strings.Contains(before, "\nsleep 30\n"), fix)
	}
}

// Rule: P-115.
func TestProxyStateInPlainWords(t *testing.T) {
	f := sound()
	f.Sentinels[0].Proxies = []Fields{{"id": "app", "state": "rests", "sentinels": "3", "connected-sentinels": "1"}}
	for _, r := range Run(f, Checks) {
		if r.Check == "proxies" {
			require.Equal(t, []string{"10.0.1.1:26379: SENTINEL PROXY app: idle, connected to 1 Sentinel"}, r.Findings[0].Evidence)
		}
	}
}
