package membership

import "strconv"

// The codes of the conditions whose text is a revision, which counts the changes that `apply` has made.
//
// Rule: M-55.
const (
	// Revision is that of the server's own files.
	Revision = "revision"
	// NewestRevision is the highest among the group's live servers. It is also a field of the reply.
	NewestRevision = "newest-revision"
)

// ParseRevision returns 0 and false unless text is a revision.
func ParseRevision(text string) (int64, bool) {
	number, err := strconv.ParseInt(text, 10, 64)
	if err != nil || number < 0 {
		return 0, false
	}
	return number, true
}

// ManifestName is the file by which a supervisor recognizes a directory from `apply`.
const ManifestName = "manifest.json"
