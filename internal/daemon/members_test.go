package daemon

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/internal/testkit/logtest"
)

var twoMembers = []conf.Endpoint{{Host: "10.0.0.1", Port: 6379}, {Host: "::2", Port: 6379}}

func stateWithMembers(members []conf.Endpoint) *conf.State {
	return &conf.State{Masters: []*conf.Master{{Name: "m", Members: members}}}
}

func loadedMembers(f *membersFile) []conf.Endpoint {
	state := stateWithMembers(nil)
	f.load(state)
	return state.Masters[0].Members
}

// Rule: D-19.
func TestMembersOutlastARestart(t *testing.T) {
	dir, log := t.TempDir(), &logtest.Recorder{}
	open := func(config string, port int) *membersFile { return newMembersFile(dir, config, port, slog.New(log)) }
	f := open("/etc/a.conf", 26379)
	require.NoError(t, f.save(stateWithMembers(twoMembers[:1])))
	require.NoFileExists(t, f.path, "one server is no evidence")

	go f.run()
	f.update(stateWithMembers(twoMembers))
	close(f.stop)
	<-f.done
	require.Equal(t, twoMembers, loadedMembers(open("/etc/a.conf", 26379)))
	require.Empty(t, loadedMembers(open("/etc/b.conf", 26379)))
	require.Empty(t, loadedMembers(open("/etc/a.conf", 26380)))

	require.NoError(t, f.save(&conf.State{}))
	require.Empty(t, loadedMembers(f), "the master was removed")
	require.Empty(t, log.Take())
}

// Rule: D-19.
func TestUntrustedMembersFileIsIgnored(t *testing.T) {
	edit := func(old, with string) func(t *testing.T, path, aside string) error {
		return func(t *testing.T, path, aside string) error {
			return os.WriteFile(path, []byte(strings.Replace(readFile(t, aside), old, with, 1)), 0o600)
		}
	}
	for name, plant := range map[string]func(t *testing.T, path, aside string) error{
		"symbolic link":         func(_ *testing.T, path, aside string) error { return os.Symlink(aside, path) },
		"hard link":             func(_ *testing.T, path, aside string) error { return os.Link(aside, path) },
		"pipe":                  func(_ *testing.T, path, _ string) error { return syscall.Mkfifo(path, 0o600) },
		"another configuration": edit(`"configuration":"`, `"configuration":"0`),
		"another version":       edit(`members":1`, `members":2`),
		"damaged":               edit("}]", ""),
		"another owner": func(t *testing.T, path, aside string) error {
			if os.Geteuid() != 0 {
				t.Skip("needs root, to give a file away")
			}
			require.NoError(t, edit("", "")(t, path, aside))
			return os.Chown(path, otherUser, otherUser)
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir, log := t.TempDir(), &logtest.Recorder{}
			require.NoError(t, os.Chmod(dir, 0o777|os.ModeSticky))
			f, aside := newMembersFile(dir, "/etc/a.conf", 26379, slog.New(log)), filepath.Join(dir, "aside")
			require.NoError(t, f.save(stateWithMembers(twoMembers)))
			require.NoError(t, os.Rename(f.path, aside))
			before := readFile(t, aside)
			require.NoError(t, plant(t, f.path, aside))

			inTime(t, func() { require.Empty(t, loadedMembers(f)) })
			require.Contains(t, strings.Join(log.Take(), ""), "Ignoring the members file "+f.path)

			others := []conf.Endpoint{{Host: "a", Port: 1}, {Host: "b", Port: 1}}
			require.NoError(t, f.save(stateWithMembers(others)))
			require.Equal(t, others, loadedMembers(f))
			require.Equal(t, before, readFile(t, aside), "a link was written through")
		})
	}
}
