package hostplan

import (
	"errors"
	"regexp"
	"strings"
)

// Uploader is the program that copies backups off site.
const Uploader = "rclone"

// remotePath leaves out local paths, which are not off site, and connection strings, whose secrets would be logged.
var remotePath = regexp.MustCompile(`^:?\w[\w.-]*:[^\x00-\x1f"'\\]*$`)

// UploadDestination returns the value of UPLOAD_TO in the text of backup.env, or "".
//
// Rule: M-46.
func UploadDestination(schedule []byte) (destination string, err error) {
	for _, line := range Directives(schedule) {
		name, value, _ := strings.Cut(strings.TrimPrefix(line, "export "), "=")
		if strings.TrimSpace(name) == "UPLOAD_TO" {
			destination = strings.Trim(value, " \t\"'")
		}
	}
	isURL := strings.Contains(destination, "://") // rclone would take its scheme for the name of a remote
	if destination != "" && (isURL || !remotePath.MatchString(destination)) {
		return "", errors.New("UPLOAD_TO must be a remote path of rclone, such as :s3:my-bucket; set its options with RCLONE_ variables")
	}
	return destination, nil
}
