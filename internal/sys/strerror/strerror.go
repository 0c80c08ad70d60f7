package strerror

import (
	"errors"
	"io/fs"
	"syscall"
)

// Text returns the strerror(3) text of the errno that err wraps, or err.Error() if it wraps
// none.
func Text(err error) string {
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return upperFirst(errno.Error())
	}
	return err.Error()
}

func upperFirst(s string) string {
	if s != "" && s[0] >= 'a' && s[0] <= 'z' {
		return string(s[0]-'a'+'A') + s[1:]
	}
	return s
}

// plainErrno is an errno whose Error is the text of strerror(3) alone.
type plainErrno struct{ errno syscall.Errno }

func (e plainErrno) Error() string        { return upperFirst(e.errno.Error()) }
func (e plainErrno) Unwrap() error        { return e.errno }
func (e plainErrno) Is(target error) bool { return e.errno.Is(target) }

// Plain returns an error that prints as Text(err) and still matches its errno with errors.Is.
// It returns nil for nil.
func Plain(err error) error {
	var errno syscall.Errno
	switch {
	case err == nil:
		return nil
	case errors.As(err, &errno):
		return plainErrno{errno}
	case errors.Is(err, fs.ErrNotExist):
		return plainErrno{syscall.ENOENT}
	default:
		return err
	}
}
