package proxyd

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"time"
)

const absentFileRetry = 100 * time.Millisecond

// ParseAtStart is Parse for a new process. systemd starts the proxy before the network, and so before
// units that deliver passwords or certificates. The proxy waits for those files, because a failed
// start would also fail every unit that requires it, and systemd does not start those again.
//
// Rule: O-94.
func ParseAtStart(ctx context.Context, args []string, log *slog.Logger) (Settings, error) {
	for logged := ""; ; {
		set, err := Parse(args)
		absent := set.absentFile()
		if absent == "" || !startedBySystemd() || replacedPID() != 0 {
			return set, err
		}
		if absent != logged {
			logged = absent
			log.Warn("waiting for " + absent + ", which does not exist; the proxy starts as soon as it does")
		}
		select {
		case <-time.After(absentFileRetry):
		case <-ctx.Done():
			return set, errors.New("the proxy was stopped while it waited for " + absent)
		}
	}
}

// absentFile returns a password, certificate or key file that the proxy needs and that does not exist, or "".
func (s *Settings) absentFile() string {
	if s.absentPasswordFile != "" {
		return s.absentPasswordFile
	}
	if s.CheckFiles() == nil {
		return "" // the settings may name a file that they do not use
	}
	files := s.TLS.Files()
	k := slices.IndexFunc(files, func(path string) bool {
		_, err := os.Stat(path)
		return path != "" && errors.Is(err, fs.ErrNotExist)
	})
	if k < 0 {
		return ""
	}
	return files[k]
}
