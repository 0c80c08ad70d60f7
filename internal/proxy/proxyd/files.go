package proxyd

import (
	"errors"
	"net"
	"os"
	"syscall"

	"gosentinel/internal/sys/platform"
)

// errNoListener is the error for a socket without a listener.
const errNoListener = syscall.ECONNREFUSED

// errNoDescriptor is that a file has come for which this process has no room.
var errNoDescriptor = errors.New("out of file descriptors during hot restart; raise the open file limit")

// filesMost is how many files the kernel sends at once.
const filesMost = 253

// files is a connection between two processes that carries files along with the bytes.
type files struct {
	conn *net.UnixConn
	own  []int // that go with the next bytes, and stay open here
	got  []int // that have come, and were not taken yet
}

// Write implements io.Writer. The kernel limits the descriptors per message, so if there are more,
// each of the first bytes carries one batch.
func (f *files) Write(b []byte) (written int, err error) {
	for len(f.own) > 0 && written < len(b) {
		batch, data := f.own[:min(len(f.own), filesMost)], b[written:]
		if f.own = f.own[len(batch):]; len(f.own) > 0 {
			data = data[:1]
		}
		n, _, err := f.conn.WriteMsgUnix(data, syscall.UnixRights(batch...), nil)
		if err != nil {
			f.own = nil
			return written, err
		}
		written += n
	}
	if written == len(b) {
		return written, nil
	}
	n, err := f.conn.Write(b[written:])
	return written + n, err
}

// Read implements io.Reader.
func (f *files) Read(b []byte) (int, error) {
	room := make([]byte, syscall.CmsgSpace(4*filesMost))
	n, size, flags, _, err := f.conn.ReadMsgUnix(b, room)
	if err != nil {
		return 0, err
	}
	messages, err := syscall.ParseSocketControlMessage(room[:size])
	for i := 0; err == nil && i < len(messages); i++ {
		var fds []int
		fds, err = syscall.ParseUnixRights(&messages[i])
		f.got = append(f.got, fds...)
	}
	if err == nil && flags&syscall.MSG_CTRUNC != 0 {
		err = errNoDescriptor
	}
	return n, err
}

// take gives the next n files that have come.
func (f *files) take(n int) ([]int, error) {
	if n > len(f.got) {
		return nil, errors.New("received fewer file descriptors than the old proxy process announced")
	}
	fds := f.got[:n:n]
	f.got = f.got[n:]
	return fds, nil
}

// descriptor is that of a file that stays open meanwhile.
func descriptor(f *os.File) (fd int) {
	if raw, err := f.SyscallConn(); err == nil {
		_ = raw.Control(func(n uintptr) { fd = int(n) })
	}
	return fd
}

// peer is the process at the other end, or 0.
func peer(conn *net.UnixConn) (pid int32) {
	if raw, err := conn.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			pid = platform.PeerPID(int(fd))
		})
	}
	return pid
}
