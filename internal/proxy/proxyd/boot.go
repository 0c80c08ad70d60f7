package proxyd

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"time"
)

const lateFileRetry = 100 * time.Millisecond

// ParseAtStart is Parse for a new process. systemd starts the proxy before the network, and so before
// units that deliver passwords or certificates. The proxy waits for those files until ctx ends, because a
// failed start would also fail every unit that requires it, and systemd does not start those again.
//
// Rule: O-94.
func ParseAtStart(ctx context.Context, args []string, log *slog.Logger) (Settings, error) {
	for logged := ""; ; {
		set, err := Parse(args)
		if !startedBySystemd() || replacedPID() != 0 {
			return set, err
		}
		cause := set.lateFileError()
		if cause == nil {
			return set, err
		}
		if cause.Error() != logged {
			logged = cause.Error()
			log.Warn("waiting to start until the proxy can read a file; the service cannot see /tmp or home directories", "error", cause)
		}
		select {
		case <-time.After(lateFileRetry):
		case <-ctx.Done():
			return set, ctx.Err()
		}
	}
}

// isLate reports whether an error can mean that a file has not been written yet, or not been given to the service.
func isLate(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission)
}

// lateFileError returns such an error for a password, certificate or key file that the proxy needs, or nil.
func (s *Settings) lateFileError() error {
	if s.latePasswordFile != nil {
		return s.latePasswordFile
	}
	if s.CheckFiles() == nil {
		return nil // the settings may name a file that they do not use
	}
	for _, path := range s.TLS.Files() {
		f, err := os.Open(path)
		if err == nil {
			f.Close()
		} else if path != "" && isLate(err) {
			return err
		}
	}
	return nil
}
