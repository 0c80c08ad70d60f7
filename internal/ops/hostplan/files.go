package hostplan

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"gosentinel/internal/rules/membership"
)

// ManifestName is the file that says what the other files of a directory were generated as.
const ManifestName = membership.ManifestName

// SourceName is the file with a host's source files and their history. RevisionName has only the
// number of the latest revision, for the supervisor.
const SourceName, RevisionName = "source.json", "revision"

// IsMetadata reports whether a file only describes the others.
func IsMetadata(name string) bool {
	return name == ManifestName || name == SourceName || name == RevisionName
}

// ScriptsDir is the prefix of the files that are executable.
const ScriptsDir = "scripts/"

const manifestVersion = 1

// Files are the contents of a directory by relative path.
type Files map[string][]byte

// Names returns the sorted paths.
func (f Files) Names() []string { return slices.Sorted(maps.Keys(f)) }

// Manifest tells a generated file from an edited one.
//
// Rule: M-51.
type Manifest struct {
	Version int               `json:"version"`
	Digests map[string]string `json:"sha256"`
	// Converted are the digests of what 0.3.0 wrote for this host, which has no manifest until the first apply.
	Converted []string `json:"converted,omitempty"`
}

// Digest identifies a file's content.
func Digest(content []byte) string { return fmt.Sprintf("%x", sha256.Sum256(content)) }

// WithLF replaces the CRLF line endings that a checkout on Windows has.
func WithLF(text []byte) []byte { return []byte(strings.ReplaceAll(string(text), "\r\n", "\n")) }

// IsWitness reports whether these are the files of a host without a server.
func (f Files) IsWitness() bool { return f["sentinel.conf"] != nil && f["server.conf"] == nil }

// Option returns the rest of a file's last line that has a prefix.
func (f Files) Option(name, prefix string) (value string) {
	for _, line := range Directives(f[name]) {
		rest, found := strings.CutPrefix(line, prefix)
		if found {
			value = strings.Trim(rest, " \t\"'")
		}
	}
	return value
}

// Manifest returns the zero value if there is none.
func (f Files) Manifest() (m Manifest, err error) {
	if f[ManifestName] == nil {
		return m, nil
	}
	err = json.Unmarshal(f[ManifestName], &m)
	if err != nil || m.Version != manifestVersion {
		return m, fmt.Errorf("%s is damaged or from a later release; this one reads version %d", ManifestName, manifestVersion)
	}
	return m, nil
}

// Seal adds the manifest.
func (f Files) Seal(converted []string) {
	delete(f, ManifestName)
	m := Manifest{Version: manifestVersion, Digests: map[string]string{}, Converted: converted}
	for _, name := range f.Names() {
		m.Digests[name] = Digest(f[name])
	}
	f[ManifestName] = m.encode()
}

func (m Manifest) encode() []byte {
	text, _ := json.MarshalIndent(m, "", "  ") // it has only strings and a number
	return append(text, '\n')
}

// Merge returns what the directory holds after an update to sealed files, and the edited files that
// the update would overwrite or delete. A file that was never generated stays.
//
// Rule: M-51.
func (f Files) Merge(wanted Files) (result Files, edited []string, err error) {
	before, err := f.Manifest()
	if err != nil {
		return nil, nil, err
	}
	after, err := wanted.Manifest()
	if err != nil {
		return nil, nil, err
	}
	result = maps.Clone(wanted)
	for _, name := range f.Names() {
		content, isWanted := wanted[name]
		digest := Digest(f[name])
		switch {
		case IsMetadata(name):
		case !isWanted && before.Digests[name] == "":
			result[name] = f[name]
		case bytes.Equal(content, f[name]), digest == before.Digests[name]:
		case Digest(WithLF(f[name])) == before.Digests[name]: // git has converted it
		case before.Version == 0 && slices.Contains(after.Converted, digest):
		default:
			edited = append(edited, name)
		}
	}
	return result, edited, nil
}

// Changed returns the sorted paths that differ.
func (f Files) Changed(next Files) []string {
	all := Files{}
	maps.Copy(all, f)
	maps.Copy(all, next)
	return slices.DeleteFunc(all.Names(), func(name string) bool {
		before, existed := f[name]
		after, exists := next[name]
		return existed == exists && bytes.Equal(before, after)
	})
}
