package serverd

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"gosentinel/internal/rules/membership"
	"gosentinel/internal/sys/readlimit"
)

// maxRevisionBytes is far more than the file's two lines need.
const maxRevisionBytes = 1024

// revision returns the revision of the server's files, or "" if they have none. It opens the path
// each time, because `apply` replaces the whole directory.
//
// Rule: M-55.
func (s *supervisor) revision() string {
	if len(s.Argv) < 2 || strings.HasPrefix(s.Argv[1], "--") {
		return ""
	}
	dir := filepath.Dir(s.Argv[1])
	text, err := readlimit.File(filepath.Join(dir, "revision"), maxRevisionBytes)
	if errors.Is(err, fs.ErrNotExist) {
		_, err = os.Stat(filepath.Join(dir, membership.ManifestName))
		if err != nil {
			return ""
		}
		return "0" // release 0.4.0 delivered no revision
	}
	if err != nil {
		return ""
	}
	number, knownFormat := strings.CutPrefix(strings.TrimSpace(string(text)), "version 1\nnumber ")
	_, valid := membership.ParseRevision(number)
	if !knownFormat || !valid {
		return ""
	}
	return number
}

// registerWithRevision registers, and immediately repeats that if the replies change what is known about a
// newer revision. A Sentinel that has returned together with this server then has it before the server is ready.
//
// Rule: M-55.
func (s *supervisor) registerWithRevision(ctx context.Context) []membership.Report {
	reports := s.register(ctx)
	var newest int64
	for _, r := range reports {
		newest = max(newest, r.NewestRevision)
	}
	newer := ""
	own, known := membership.ParseRevision(s.revision())
	if known && newest > own {
		newer = strconv.FormatInt(newest, 10)
	}
	if newer == s.newerRevision {
		return reports
	}
	s.newerRevision = newer
	return s.register(ctx)
}
