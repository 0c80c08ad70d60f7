package proxyd

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/sys/platform"
	"gosentinel/internal/wire/resp"
)

// Rule: P-5: a socket that the process was started with.
func TestListenOnADescriptor(t *testing.T) {
	path := filepath.Join(t.TempDir(), "socket")
	theirs, err := Listen("unix:"+path, 0)
	require.NoError(t, err)
	defer theirs.Close()
	fd, err := syscall.Dup(int(theirs.Fd())) // Listen takes it over
	require.NoError(t, err)
	f, err := Listen("fd:"+strconv.Itoa(fd), 0)
	require.NoError(t, err)
	conn, err := net.Dial("unix", path)
	require.NoError(t, err)
	require.NoError(t, conn.Close())
	raw, err := f.SyscallConn()
	require.NoError(t, err)
	require.NoError(t, raw.Read(func(fd uintptr) bool {
		c, _, err := syscall.Accept(int(fd))
		if err == nil {
			_ = syscall.Close(c)
		}
		return err != syscall.EAGAIN
	}))
	require.NoError(t, f.Close())

	file, err := os.Open(t.TempDir())
	require.NoError(t, err)
	defer file.Close()
	for _, number := range []string{strconv.Itoa(int(file.Fd())), "1000000", "three"} {
		_, err = Listen("fd:"+number, 0)
		require.ErrorContains(t, err, "listen: fd:"+number+" is not a listening socket")
	}
}

// Rule: P-112: a door rests as soon as it is told, whatever others do to its socket.
func TestDoorOnASocketThatBlocks(t *testing.T) {
	path := filepath.Join(t.TempDir(), "socket")
	f, err := Listen("unix:"+path, 0)
	require.NoError(t, err)
	came := make(chan struct{}, 10)
	all := doors{"": &door{f: f, take: func(fd int) {
		_ = syscall.Close(fd)
		came <- struct{}{}
	}}}
	defer all.close()
	for range 2 {
		all.open()
		require.NoError(t, syscall.SetNonblock(descriptor(f), false))
		conn, err := net.Dial("unix", path)
		require.NoError(t, err)
		<-came
		require.NoError(t, conn.Close())
		all.rest()
	}
}

// Rule: P-110, P-112: logins pass through the socket, so no other user may connect at any time.
func TestControlSocketIsForItsOwner(t *testing.T) {
	path := filepath.Join(t.TempDir(), "socket")
	f, err := Listen("unix:"+path, controlMode)
	require.NoError(t, err)
	defer f.Close()
	info, err := os.Stat(path)
	require.NoError(t, err)
	require.Equal(t, os.FileMode(0o600), info.Mode().Perm())
}

// Rule: P-5: a socket file that a killed process has left does not prevent listening.
func TestStaleSocket(t *testing.T) {
	addr := "unix:" + filepath.Join(t.TempDir(), "socket")
	first, err := Listen(addr, 0)
	require.NoError(t, err)
	_, err = Listen(addr, 0)
	require.ErrorIs(t, err, syscall.EADDRINUSE)
	require.NoError(t, first.Close())
	second, err := Listen(addr, 0)
	require.NoError(t, err)
	require.NoError(t, second.Close())
}

// Rule: P-2, P-110: a question that is answered late keeps no other from its answer, and is not taken for the end of who asks.
func TestAskWhileAnotherWaits(t *testing.T) {
	fds, err := platform.Socketpair()
	require.NoError(t, err)
	ends := [2]*net.UnixConn{}
	for k, fd := range fds {
		conn, err := connOf(fd)
		require.NoError(t, err)
		defer conn.Close()
		ends[k] = conn.(*net.UnixConn)
	}
	asked, next, gone := make(chan order), make(chan Settings, 1), make(chan struct{})
	go func() {
		(&server{tracking: &tracking{asked: asked}}).answerParent(t.Context(), ends[1], next)
		close(gone)
	}()
	ask := func(words ...string) chan string {
		answer := make(chan string, 1)
		go func() {
			v, err := Ask(ends[0], words...)
			answer <- fmt.Sprint(v.Str, err)
		}()
		return answer
	}
	held := ask("HOLD", "60000")
	hold := <-asked
	status := ask("STATUS")
	(<-asked).answer <- resp.Err("ERR none")
	require.Equal(t, "ERR none<nil>", <-status)
	require.Equal(t, "OK<nil>", <-ask(TakeSettings, "listen fd:4\nmaster mm\nsentinel \"s1:1\" \nsentinel-pass \"a b\""))
	require.Equal(t, "a b", (<-next).Password)
	require.Contains(t, <-ask(TakeSettings, "listen fd:4"), "ERR missing required option: master")
	hold.answer <- done
	require.Equal(t, "OK<nil>", <-held)
	require.NoError(t, ends[0].Close())
	<-gone
}
