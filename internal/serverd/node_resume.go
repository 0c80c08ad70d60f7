package serverd

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"gosentinel/internal/data/datafile"
	"gosentinel/internal/sys/readlimit"
	"gosentinel/internal/wire/syntax"
)

// A server that has started from its final snapshot appends its writes to a temporary file, which no
// start loads, until its first rewrite ends. A group does not promote it meanwhile, but a cluster's master
// serves without a promotion. Its previous files have the same data as that snapshot, so the supervisor
// makes the temporary file their next part.
//
// Rule: M-102.

// temporaryPart is where a server appends its writes until its first rewrite ends.
func (f dataFiles) temporaryPart() string {
	return filepath.Join(filepath.Dir(f.manifest), "temp-"+filepath.Base(f.single)+".incr")
}

// linkTemporaryPart adds an empty part to the manifest, as a hard link of the temporary file.
// It must precede the server's start, so that the server deletes the part with the other previous files.
func (f dataFiles) linkTemporaryPart() error {
	text, err := readlimit.File(f.manifest, datafile.MaxManifestBytes)
	if err != nil {
		return err
	}
	manifest, err := datafile.ParseManifest(text)
	if err != nil {
		return err
	}
	if len(manifest.Increments) == 0 {
		return errors.New("the manifest lists no incremental file")
	}
	prefix := filepath.Base(f.single) + "."
	last := manifest.Increments[len(manifest.Increments)-1]
	sequence, err := strconv.Atoi(strings.TrimSuffix(strings.TrimPrefix(last, prefix), ".incr.aof"))
	if err != nil {
		return fmt.Errorf("%s has no sequence number", last)
	}
	name := fmt.Sprintf("%s%d.incr.aof", prefix, sequence+1)
	path := filepath.Join(filepath.Dir(f.manifest), name)
	err = saveDurably(path, nil)
	if err != nil {
		return err
	}
	err = os.Link(path, f.temporaryPart())
	if err != nil {
		return err
	}
	entry := fmt.Appendf(nil, "file %s seq %d type i\n", syntax.RedisWord(name), sequence+1)
	return saveDurably(f.manifest, slices.Concat(text, entry))
}

// removeTemporaryPart removes what an interrupted rewrite has left. The server empties that file when it
// next uses the name, which would also empty a part that is linked to it.
func (s *supervisor) removeTemporaryPart() error {
	path := s.data.files.temporaryPart()
	if !stampOf(path).exists() {
		return nil
	}
	return os.Remove(path)
}
