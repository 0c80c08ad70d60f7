package offsite

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/ops/transfer"
	"gosentinel/internal/sys/readlimit"
	"gosentinel/internal/sys/safefile"
)

const (
	recordFile    = ".gosentinel-uploaded"
	recordVersion = 1
	maxFileBytes  = 1 << 20
)

// record is the content of recordFile.
type record struct {
	Version int `json:"version"`
	// Backup is when the newest backup was taken that an upload has included.
	Backup time.Time `json:"backup"`
}

// Backups are the daily backups of a group or cluster on this host.
//
// Rule: M-46.
type Backups struct {
	Group string
	// Schedule is the path of backup.env, and Dir the directory of the backups.
	Schedule, Dir string
}

func (b Backups) destination() (string, error) {
	text, err := readlimit.File(b.Schedule, maxFileBytes)
	if err != nil {
		return "", err
	}
	return hostplan.UploadDestination(text)
}

// newest returns the zero time if there is no backup.
func (b Backups) newest() (time.Time, error) {
	times, err := transfer.BackupTimes(b.Dir, b.Group)
	if len(times) == 0 {
		return time.Time{}, err
	}
	return times[len(times)-1], nil
}

// LastGood returns when the newest backup was taken that is complete and, if there is a destination, uploaded.
// It returns the zero time if there is none.
func (b Backups) LastGood() (time.Time, error) {
	destination, err := b.destination()
	if err == nil && destination == "" {
		return b.newest()
	}
	// An unusable backup.env fails the upload too, so the local backups do not count.
	text, err := readlimit.File(filepath.Join(b.Dir, recordFile), maxFileBytes)
	var uploaded record
	if err != nil || json.Unmarshal(text, &uploaded) != nil || uploaded.Version != recordVersion {
		return time.Time{}, err
	}
	return uploaded.Backup, nil
}

// Upload copies all backups that the destination lacks, and deletes none. It does nothing without a destination.
func (b Backups) Upload(ctx context.Context, log io.Writer) error {
	destination, err := b.destination()
	if err != nil || destination == "" {
		return err
	}
	// This comes first, because the copy may miss a backup that appears while it runs.
	newest, err := b.newest()
	if newest.IsZero() {
		return errors.Join(fmt.Errorf("%s has no backup of %s to upload", b.Dir, b.Group), err)
	}
	secrets, err := b.secrets()
	if err != nil {
		return err
	}
	host, err := os.Hostname()
	if err != nil {
		return err
	}
	if !strings.HasSuffix(destination, ":") && !strings.HasSuffix(destination, "/") {
		destination += "/"
	}
	destination += host
	cmd := exec.CommandContext(ctx, hostplan.Uploader, "copy", "--exclude=.gosentinel-**", "--", b.Dir, destination)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), secrets...), log, log
	err = cmd.Run()
	if err != nil {
		return fmt.Errorf("the backup is saved on this host, but %s cannot upload it to %s: %w", hostplan.Uploader, destination, err)
	}
	text, _ := json.Marshal(record{recordVersion, newest}) // a backup's name has a year of four digits
	err = safefile.Replace(filepath.Join(b.Dir, recordFile), 0o600, bytes.NewReader(append(text, '\n')))
	if err != nil {
		return fmt.Errorf("cannot record the upload: %w", err)
	}
	_, err = fmt.Fprintln(log, "Uploaded the backups to "+destination)
	return err
}

// secrets returns a variable for each file RCLONE_NAME.pass. Unlike backup.env, such files stay out of git.
func (b Backups) secrets() (variables []string, err error) {
	dir := filepath.Dir(b.Schedule)
	names, _ := fs.Glob(os.DirFS(dir), "RCLONE_*.pass") // the pattern is valid
	for _, name := range names {
		text, err := readlimit.File(filepath.Join(dir, name), maxFileBytes)
		if err != nil {
			return nil, err
		}
		values, err := conf.ParseSecrets(conf.UserPassFile, text)
		if err != nil {
			return nil, fmt.Errorf("%s is unusable: %w", filepath.Join(dir, name), err)
		}
		variables = append(variables, strings.TrimSuffix(name, ".pass")+"="+values[0].Reveal())
	}
	return variables, nil
}
