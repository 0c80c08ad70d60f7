package packaging

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/testbed"
)

// shimBed is a folder with the shim, and programs that tell their name, their pid
// and their arguments.
func shimBed(t *testing.T) (dir string, env []string) {
	dir = t.TempDir()
	shim, err := filepath.Abs("../deploy/shim/redis-server")
	require.NoError(t, err)
	for path, to := range map[string]string{"shim/redis-server": shim, "shim/valkey-server": shim, "shim/redis-sentinel": shim, "redis-sentinel/redis-server": shim, "copy/redis-server": shim, "beside/redis-server": shim} {
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, path)), 0o755))
		require.NoError(t, os.Symlink(to, filepath.Join(dir, path)))
	}
	for _, path := range []string{"ours/gosentinel", "theirs/redis-server", "theirs/valkey-server", "beside/redis-server.redis"} {
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, path)), 0o755))
		text := "#!/bin/sh\nprintf '%s' \"" + path + " $$\"\nfor a in \"$@\"; do printf ' [%s]' \"$a\"; done\n"
		text += "printf '%s' \"${GOSENTINEL_PRODUCT:+ as $GOSENTINEL_PRODUCT}\"\n"
		require.NoError(t, os.WriteFile(filepath.Join(dir, path), []byte(text), 0o755))
	}
	path := []string{"PATH=" + dir + "/shim", dir + "/copy", dir + "/theirs", dir + "/ours", os.Getenv("PATH")}
	return dir, []string{strings.Join(path, ":")}
}

// Start scripts call redis-server in many ways. The shim decides as the original
// does, hands over all arguments as they were, and leaves no process behind.
//
// Rule: O-91a, C-33.
func TestShim(t *testing.T) {
	dir, env := shimBed(t)
	for _, tc := range []struct {
		name string
		argv []string
		want string // the program, and its arguments behind the pid
	}{
		{"exec form of an image", []string{"redis-server", "/s.conf", "--sentinel"}, "ours/gosentinel [/s.conf] [--sentinel]"},
		{"exec in a start script", []string{"sh", "-c", "exec redis-server /s.conf --sentinel"}, "ours/gosentinel [/s.conf] [--sentinel]"},
		{"an entrypoint that puts the program first", []string{"sh", "-c", `set -- redis-server "$@"; exec "$@"`, "sh", "/s.conf", "--sentinel"}, "ours/gosentinel [/s.conf] [--sentinel]"},
		{"--sentinel first", []string{"redis-server", "--sentinel", "/s.conf"}, "ours/gosentinel [--sentinel] [/s.conf]"},
		{"options behind", []string{"redis-server", "/s.conf", "--sentinel", "--port", "26380", "--requirepass", "a b"}, "ours/gosentinel [/s.conf] [--sentinel] [--port] [26380] [--requirepass] [a b]"},
		{"by the name of a Sentinel", []string{"redis-sentinel", "/s.conf"}, "ours/gosentinel [/s.conf]"},
		{"Valkey's name", []string{"valkey-server", "/s.conf", "--sentinel"}, "ours/gosentinel [/s.conf] [--sentinel] as valkey"},

		{"a server", []string{"redis-server", "/r.conf", "--save", "", "--requirepass", "a * b"}, "theirs/redis-server [/r.conf] [--save] [] [--requirepass] [a * b]"},
		{"a server of Valkey", []string{"valkey-server"}, "theirs/valkey-server"},
		{"no such case", []string{"redis-server", "--SENTINEL"}, "theirs/redis-server [--SENTINEL]"},
		{"part of a word", []string{"redis-server", "--sentinels", "x --sentinel"}, "theirs/redis-server [--sentinels] [x --sentinel]"},
		{"a folder of that name", []string{dir + "/redis-sentinel/redis-server"}, "theirs/redis-server"},
		{"in the place of the original", []string{dir + "/beside/redis-server", "/r.conf"}, "beside/redis-server.redis [/r.conf]"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			cmd := exec.Command("env", append(env, tc.argv...)...)
			var out strings.Builder
			cmd.Stdout, cmd.Stderr = &out, &out
			require.NoError(t, cmd.Run(), out.String())
			program, args, _ := strings.Cut(tc.want, " ")
			want := program + " " + strconv.Itoa(cmd.Process.Pid)
			if args != "" {
				want += " " + args
			}
			require.Equal(t, want, out.String())
		})
	}
}

func TestShimWithoutOriginal(t *testing.T) {
	dir, _ := shimBed(t)
	cmd := exec.Command(dir+"/shim/redis-server", "/r.conf")
	cmd.Env = []string{"PATH=" + dir + "/copy:" + dir + "/shim:" + dir + "/ours"}
	out, err := cmd.CombinedOutput()
	require.Error(t, err)
	require.Equal(t, 127, cmd.ProcessState.ExitCode())
	require.Contains(t, string(out), "there is no other redis-server in PATH")
}

// The whole of it: a Sentinel that is started as a server is one, and SIGTERM
// reaches it.
func TestShimStartsASentinel(t *testing.T) {
	ours := program(t)
	dir := t.TempDir()
	shim, err := filepath.Abs("../deploy/shim/redis-server")
	require.NoError(t, err)
	require.NoError(t, os.Symlink(shim, filepath.Join(dir, "redis-server")))
	file := filepath.Join(dir, "sentinel.conf")
	require.NoError(t, os.WriteFile(file, []byte("dir "+dir+"\n"), 0o600))

	bed, err := testbed.New(testbed.Programs{})
	require.NoError(t, err)
	defer bed.Close()
	port := strconv.Itoa(bed.Port())
	p, err := bed.Program("shim", "env", "PATH="+dir+":"+filepath.Dir(ours)+":"+os.Getenv("PATH"), "redis-server", file, "--sentinel", "--port", port)
	require.NoError(t, err)
	require.NoError(t, testbed.Until(20*time.Second, func() error {
		_, err := testbed.Do("127.0.0.1:"+port, "", "PING")
		return err
	}), p.Tail(4096))
	info, err := testbed.Do("127.0.0.1:"+port, "", "INFO", "server")
	require.NoError(t, err)
	require.Contains(t, info.Str, "gosentinel_version:")
	require.Contains(t, info.Str, "process_id:"+strconv.Itoa(p.PID())+"\r\n")
	require.True(t, p.Stop(10*time.Second), p.Tail(4096))
	require.Zero(t, p.ExitCode())
}
