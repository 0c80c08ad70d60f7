package daemon

import (
	"runtime/debug"
	"strconv"
	"strings"
	"time"
)

// number is the version of this source tree. It ends in -dev in every commit
// except a release; see docs/development/releasing.md.
const number = "0.10.0-dev"

// archiveStamp is expanded by git archive (see .gitattributes), so a source
// tarball knows its commit. A stamp is a commit hash, a commit time in Unix
// seconds and, for a modified tree, the word "dirty".
const archiveStamp = "$Format:%H %ct$"

// linkerStamp is set with -X from the output of packaging/version.
var linkerStamp string

// Version is gosentinel's version, as shown by --version, the startup log and
// gosentinel_version in INFO. Revision is the abbreviated commit, with +dirty
// for a modified tree, or "" if it is unknown.
//
// Rule: R-2, O-90.
var Version, Revision = describeBuild(number, linkerStamp, archiveStamp, buildInfoStamp())

// describeBuild derives the version and revision from the first valid stamp.
// Development builds are ordered by commit time because, unlike a commit count,
// it is also available in archives, shallow clones and Go's build information.
// packaging/version must produce the same strings.
func describeBuild(number string, stamps ...string) (version, revision string) {
	const abbreviated = 12
	for _, stamp := range stamps {
		fields := strings.Fields(stamp)
		if len(fields) < 2 || len(fields[0]) < abbreviated {
			continue
		}
		seconds, err := strconv.ParseInt(fields[1], 10, 64)
		if err != nil {
			continue
		}
		version, revision = number, fields[0][:abbreviated]
		if strings.HasSuffix(number, "-dev") {
			version += "+" + time.Unix(seconds, 0).UTC().Format("20060102150405") + ".g" + revision
		}
		if len(fields) > 2 {
			return version + "+dirty", revision + "+dirty"
		}
		return version, revision
	}
	return number, ""
}

// buildInfoStamp returns the stamp that go build or go install recorded in a
// git checkout, or "".
func buildInfoStamp() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return ""
	}
	settings := map[string]string{}
	for _, s := range info.Settings {
		settings[s.Key] = s.Value
	}
	committed, err := time.Parse(time.RFC3339, settings["vcs.time"])
	if err != nil {
		return ""
	}
	stamp := settings["vcs.revision"] + " " + strconv.FormatInt(committed.Unix(), 10)
	if settings["vcs.modified"] == "true" {
		stamp += " dirty"
	}
	return stamp
}
