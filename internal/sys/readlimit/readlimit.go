// Package readlimit reads files that an operator names, with a limit on their
// size. A wrong path, such as a dump file or /dev/zero, must produce an error
// instead of exhausting memory or blocking startup.
package readlimit

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// pipeTimeout is how long the writer of a pipe has to deliver the whole file.
const pipeTimeout = 30 * time.Second

// ErrDevice is the error for a device other than /dev/null.
var ErrDevice = errors.New("is a device, not a regular file or a pipe")

// TooLargeError is the error for input that exceeds its limit.
type TooLargeError struct {
	Limit int64 // in bytes
}

// Error names the limit. The caller names the file.
func (e *TooLargeError) Error() string {
	if e.Limit >= 1<<20 && e.Limit%(1<<20) == 0 {
		return fmt.Sprintf("larger than the limit of %d MiB", e.Limit>>20)
	}
	return fmt.Sprintf("larger than the limit of %d bytes", e.Limit)
}

// File reads a whole file of at most limit bytes. Like those of os.ReadFile,
// its errors are of type *fs.PathError.
//
// Rule: C-129.
func File(path string, limit int64) ([]byte, error) {
	// Without O_NONBLOCK, opening a FIFO that has no writer never returns.
	f, err := os.OpenFile(path, os.O_RDONLY|unix.O_NONBLOCK|unix.O_NOCTTY, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return Opened(f, limit)
}

// Opened is File for a file that the caller has opened with O_NONBLOCK.
func Opened(f *os.File, limit int64) ([]byte, error) {
	data, err := read(f, limit, pipeTimeout)
	var named *fs.PathError
	if err != nil && !errors.As(err, &named) {
		err = &fs.PathError{Op: "read", Path: f.Name(), Err: err}
	}
	return data, err
}

// Stream reads at most limit bytes from input of unknown size.
func Stream(r io.Reader, limit int64) ([]byte, error) { return readAll(r, 0, limit) }

// Reason is the cause of an error of File or Opened, for a message that already
// names the file.
func Reason(err error) error {
	if named, ok := errors.AsType[*fs.PathError](err); ok {
		return named.Err
	}
	return err
}

func read(f *os.File, limit int64, timeout time.Duration) ([]byte, error) {
	info, err := f.Stat()
	switch {
	case err != nil:
		return nil, err
	case info.Mode()&fs.ModeDevice != 0:
		if null, err := os.Stat(os.DevNull); err == nil && os.SameFile(info, null) {
			return []byte{}, nil
		}
		return nil, ErrDevice
	case info.Mode()&fs.ModeNamedPipe != 0:
		data, err := readPipe(f, limit, time.Now().Add(timeout))
		if errors.Is(err, os.ErrDeadlineExceeded) {
			err = fmt.Errorf("is a pipe that no process wrote and closed within %s", timeout)
		}
		return data, err
	case info.Mode().IsRegular() && info.Size() > limit:
		return nil, &TooLargeError{limit}
	}
	// The size is only a hint: a file can grow, and files in /proc report 0.
	return readAll(f, min(info.Size(), limit), limit)
}

// readPipe waits for a writer first. A FIFO without one reads as empty, and an
// empty ACL file would leave the default user without a password.
func readPipe(f *os.File, limit int64, deadline time.Time) ([]byte, error) {
	if err := f.SetReadDeadline(deadline); err != nil {
		return nil, err
	}
	raw, err := f.SyscallConn()
	if err != nil {
		return nil, err
	}
	err = raw.Read(func(fd uintptr) bool {
		for {
			ready, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, 0)
			if err != unix.EINTR {
				return ready > 0
			}
		}
	})
	if err != nil {
		return nil, err
	}
	return readAll(f, 0, limit)
}

func readAll(r io.Reader, size, limit int64) ([]byte, error) {
	buf := bytes.NewBuffer(make([]byte, 0, size+bytes.MinRead))
	if _, err := buf.ReadFrom(io.LimitReader(r, limit)); err != nil {
		return nil, err
	}
	if int64(buf.Len()) == limit {
		switch _, err := io.ReadFull(r, make([]byte, 1)); {
		case err == nil:
			return nil, &TooLargeError{limit}
		case err != io.EOF:
			return nil, err
		}
	}
	return buf.Bytes(), nil
}
