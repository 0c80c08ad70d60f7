package rollout

import (
	"fmt"
	"os"
	"os/exec"

	"gosentinel/internal/ops/hostplan"
)

// checkUploader keeps a new host from joining without the means to upload its backups. Its caller has
// set the environment of a service.
//
// Rule: M-46.
func checkUploader(files hostplan.Files) error {
	destination, err := hostplan.UploadDestination(files["backup.env"])
	if err != nil || destination == "" {
		return err
	}
	_, err = exec.LookPath(hostplan.Uploader)
	if err != nil {
		return fmt.Errorf("backup.env: UPLOAD_TO needs the program %s; install it in %s", hostplan.Uploader, os.Getenv("PATH"))
	}
	return nil
}
