package transfer

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"gosentinel/internal/data/datafile"
	"gosentinel/internal/sys/readlimit"
)

// Input is the data of a restore, as one stream.
//
// Rule: M-41.
type Input struct {
	// Path is a file, an append-only directory, its manifest or its parent, or "-" for Stdin.
	Path  string
	Stdin io.Reader
	// Partial accepts one file of an append-only directory, commands up to the first damage, and a set that lacks shards.
	Partial bool
	// LowMemory checks a snapshot without loading it.
	LowMemory bool

	stream      io.Reader
	files       []*os.File
	chosen      string // the file that was found in a directory
	isDirectory bool
	modified    time.Time  // of the last file; zero for a pipe
	firstSize   int64      // of the first file that is not empty
	shard       *shardFile // or nil
	digest      string     // the SHA-256 from a manifest or from an earlier pass, or ""
}

var partName = regexp.MustCompile(`\.\d+\.(base|incr)\.(rdb|aof)(\.gz)?$`)

var errOnePart = errors.New("the file is only one part of an append-only directory, and lacks the writes in the others; " +
	"give that directory, or add --partial to restore only this part")

// explain names the file, because a command can have several.
func (in *Input) explain(err error) error {
	if in.Path == "" || in.Path == "-" || strings.Contains(err.Error(), in.Path) {
		return err
	}
	return fmt.Errorf("%s: %w", in.Path, err)
}

// open must be followed by close.
func (in *Input) open() error {
	if in.Path == "-" {
		in.stream = in.Stdin
		return nil
	}
	paths, err := in.resolve(in.Path)
	if err != nil {
		return err
	}
	// A base file followed by its increments is a valid single append-only file.
	var streams []io.Reader
	for _, path := range paths {
		file, err := os.Open(path)
		if err != nil {
			return err
		}
		in.files = append(in.files, file)
		streams = append(streams, file)
		info, err := file.Stat()
		if err == nil && info.Mode().IsRegular() {
			in.modified, in.firstSize = info.ModTime(), cmp.Or(in.firstSize, info.Size())
		}
	}
	in.stream = io.MultiReader(streams...)
	return nil
}

func (in *Input) close() {
	for _, file := range in.files {
		file.Close()
	}
}

func (in *Input) resolve(path string) ([]string, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if setOf(path) != "" {
		return nil, fmt.Errorf("%s is the backup of a Redis Cluster; to copy its keys to a single master, add --keys '*'", path)
	}
	if info.IsDir() {
		path, err = findData(path)
		in.chosen = path
	}
	switch {
	case err != nil:
		return nil, err
	case partName.MatchString(path) && !in.Partial:
		return nil, errOnePart
	case filepath.Ext(path) != ".manifest":
		return []string{path}, nil
	}
	in.isDirectory = true
	return partsOf(path)
}

// findData searches a directory in the order of a server with appendonly yes.
func findData(dir string) (string, error) {
	for _, pattern := range []string{"*.manifest", "appendonlydir/*.manifest", "appendonly.aof"} {
		names, _ := fs.Glob(os.DirFS(dir), pattern) // the patterns are valid
		if len(names) > 1 {
			return "", fmt.Errorf("%s has several manifests; give the path of one", dir)
		}
		if len(names) == 1 {
			return filepath.Join(dir, names[0]), nil
		}
	}
	return "", fmt.Errorf("%s has neither a readable manifest nor appendonly.aof; give the path of one file, such as dump.rdb, or of one dated set of a cluster", dir)
}

// partsOf returns the paths of the files that a manifest lists.
func partsOf(manifestPath string) (paths []string, err error) {
	text, err := readlimit.File(manifestPath, datafile.MaxManifestBytes)
	if err != nil {
		return nil, err
	}
	manifest, err := datafile.ParseManifest(text)
	if err != nil || len(manifest.Parts()) == 0 {
		return nil, fmt.Errorf("%s is not a valid manifest", manifestPath)
	}
	for _, name := range manifest.Parts() {
		paths = append(paths, filepath.Join(filepath.Dir(manifestPath), name))
	}
	return paths, nil
}

// decode decompresses the input. It refuses another kind of file before that can fill the disk.
func (in *Input) decode() (io.Reader, error) {
	const gzipMagic = "\x1f\x8b"
	stream := bufio.NewReader(in.stream)
	head, err := stream.Peek(headerBytes)
	if bytes.HasPrefix(head, []byte(gzipMagic)) {
		plain, gzipErr := gzip.NewReader(stream)
		if gzipErr != nil {
			return nil, gzipErr
		}
		stream = bufio.NewReader(plain)
		head, err = stream.Peek(headerBytes)
	}
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		return nil, err
	case len(head) == 0:
		return nil, errors.New("it is empty")
	case !isSnapshot(head) && !commandStart.Match(head):
		return nil, errors.New("it is not an RDB file or an append-only file; unpack archives, and any compression other than gzip")
	}
	return stream, nil
}
