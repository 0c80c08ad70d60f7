package datafile

import (
	"path/filepath"
	"slices"
	"strings"

	"gosentinel/internal/wire/syntax"
)

// MaxManifestBytes has room for thousands of files. A manifest normally lists two.
const MaxManifestBytes = 1 << 20

// Manifest has the names of the files that a server loads from an append-only directory.
type Manifest struct {
	Base       string // "" if there is none
	Increments []string
}

// Parts returns all names in the order of loading.
func (m Manifest) Parts() []string {
	if m.Base == "" {
		return m.Increments
	}
	return append([]string{m.Base}, m.Increments...)
}

// ParseManifest returns ErrFormat for an invalid line.
func ParseManifest(text []byte) (m Manifest, err error) {
	for _, line := range syntax.Lines(string(text)) {
		if strings.TrimSpace(line) == "" || strings.HasPrefix(line, "#") {
			continue
		}
		words, _ := syntax.Words(line) // an invalid line names no file
		fields := map[string]string{}
		for pair := range slices.Chunk(words, 2) {
			fields[pair[0]] = pair[len(pair)-1]
		}
		switch name := fields["file"]; {
		case !filepath.IsLocal(name):
			return Manifest{}, ErrFormat
		case fields["type"] == "i":
			m.Increments = append(m.Increments, name)
		case fields["type"] == "b" && m.Base == "":
			m.Base = name
		case fields["type"] != "h": // a replaced file that the server has yet to delete
			return Manifest{}, ErrFormat
		}
	}
	return m, nil
}
