package safefile

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"

	"gosentinel/internal/sys/strerror"
)

const (
	// pathLimit is PATH_MAX, the closing NUL included.
	pathLimit = 4096

	// tmpTries is how many random names are tried for a temporary file.
	tmpTries = 100

	widestMode = 0o644
)

// Writer writes configuration files so that a crash leaves either the old content or the new.
// It is not safe for concurrent use.
type Writer struct {
	disk  Disk
	log   *slog.Logger
	umask fs.FileMode

	keepOwner bool // see KeepOwner
	reserved  int  // the size of the reserve, or 0 if it is unknown

	inPlace string // the last reason for writing in place, so that each is told once
	ignored string // the last reason for not using a copy, likewise
}

// NewWriter returns a Writer that creates files under umask and logs failures to log.
func NewWriter(disk Disk, umask fs.FileMode, log *slog.Logger) *Writer {
	return &Writer{disk: disk, log: log, umask: umask}
}

// KeepOwner makes Save write in place, because a replaced file would belong to this process.
//
// Rule: R-26.
func (s *Writer) KeepOwner() { s.keepOwner = true }

var errKeepOwner = errors.New("its owner must stay the same as that of the log or PID file in a sticky directory")

// errReadOnlyDir says that no file can be made in the directory.
var errReadOnlyDir = errors.New("read-only directory")

// Read returns the content that a rewrite should start from: the file, or its recovery copy if
// an in-place write was interrupted. It returns nil for a missing file.
//
// Rule: C-92, R-5.
func (s *Writer) Read(path string) ([]byte, error) {
	if data, ok := s.unfinished(path); ok {
		return data, nil
	}
	data, err := s.disk.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return data, err
}

// Save durably replaces the content of path with data. It logs the step that failed; the
// caller logs the overall result.
//
// Rule: C-106, C-109, R-4, R-5.
func (s *Writer) Save(path string, data []byte) error {
	if len(path)+len(".XXXXXX") >= pathLimit {
		s.log.Warn("Config file full path is too long")
		return syscall.ENAMETOOLONG
	}
	tmp, err := s.stage(path, data)
	if errors.Is(err, errReadOnlyDir) {
		if f, openErr := s.disk.Open(path, os.O_WRONLY, 0); openErr == nil {
			s.logInPlace(path, err)
			// A crash in the midst of the overwrite must not bring back the copy of an older write.
			if _, err := s.dropCopy(path); err != nil {
				f.Close()
				return err
			}
			return s.overwrite(f, data)
		}
		s.log.Warn("Could not create tmp config file (" + strerror.Text(err) + ")")
	}
	rename := s.disk.Rename
	if isDiskFull(err) && s.stageInReserve(path, data) {
		tmp, rename, err = path+reserveSuffix, s.disk.Exchange, nil
	}
	if err != nil {
		return err
	}
	err = errKeepOwner
	if !s.keepOwner {
		err = rename(tmp, path)
	}
	switch {
	case s.needsInPlace(path, err):
		s.logInPlace(path, err)
		return s.replaceContent(path, tmp, data)
	case err != nil:
		s.log.Warn("Could not rename tmp config file (" + strerror.Text(err) + ")")
		s.remove(tmp)
		return err
	}
	return s.commitRename(path)
}

// needsInPlace reports whether path, whose replacement gave err, should be overwritten instead.
//
// Rule: R-5.
func (s *Writer) needsInPlace(path string, err error) bool {
	if !errors.Is(err, syscall.EPERM) {
		return errors.Is(err, syscall.EBUSY) || errors.Is(err, syscall.EXDEV) || errors.Is(err, errKeepOwner)
	}
	// A sticky directory forbids replacing another user's file, even a writable one.
	f, err := s.disk.Open(path, os.O_WRONLY, 0)
	if err != nil {
		return false
	}
	return f.Close() == nil
}

// commitRename makes the replacement of path durable and removes an outdated recovery copy.
func (s *Writer) commitRename(path string) error {
	// Before the copy goes: else a crash could leave the torn file that it is for, and no copy.
	if err := s.syncDir(path); err != nil {
		return err
	}
	// A copy of an earlier write in place is older now.
	dropped, err := s.dropCopy(path)
	if dropped && err == nil {
		err = s.syncDir(path)
	}
	return err
}

// stage makes a temporary file beside path that holds data, synced and with the
// mode that the new file is to have. An error that is errReadOnlyDir is not
// logged yet.
func (s *Writer) stage(path string, data []byte) (tmp string, err error) {
	tmp, f, err := s.createTemp(path)
	switch {
	case errors.Is(err, syscall.EACCES), errors.Is(err, syscall.EPERM), errors.Is(err, syscall.EROFS):
		return "", fmt.Errorf("%w: %w", errReadOnlyDir, err)
	case err != nil:
		s.log.Warn("Could not create tmp config file (" + strerror.Text(err) + ")")
		return "", err
	}
	if err := fill(f, data, s.mode(path), s.log); err != nil {
		s.remove(tmp)
		return "", err
	}
	return tmp, nil
}

// createTemp opens a new file whose name is path and six characters.
func (s *Writer) createTemp(path string) (name string, f File, err error) {
	for range tmpTries {
		name = path + "." + rand.Text()[:6]
		// The file will contain passwords, so no other user may open it before it has its final mode.
		f, err = s.disk.Open(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if !errors.Is(err, fs.ErrExist) {
			break
		}
	}
	return name, f, err
}

// fill writes data to a new file, makes it durable and closes it. It logs the step that failed.
func fill(f File, data []byte, mode fs.FileMode, log *slog.Logger) (err error) {
	defer func() {
		if closeErr := f.Close(); err == nil && closeErr != nil {
			log.Warn("Could not sync tmp config file to disk (" + strerror.Text(closeErr) + ")")
			err = closeErr
		}
	}()
	if n, err := f.Write(data); err != nil {
		log.Warn(fmt.Sprintf("Failed after writing (%d) bytes to tmp config file (%s)", n, strerror.Text(err)))
		return err
	}
	if err := f.Sync(); err != nil {
		log.Warn("Could not sync tmp config file to disk (" + strerror.Text(err) + ")")
		return err
	}
	if err := f.Chmod(mode); err != nil {
		log.Warn("Could not chmod config file (" + strerror.Text(err) + ")")
		return err
	}
	return nil
}

// mode returns the mode of the new file. It gives group and others no more than the old file
// did. The owner keeps what the group or others had: this process may have used the old file
// through those permissions, and will own the new one.
//
// Rule: R-4.
func (s *Writer) mode(path string) fs.FileMode {
	mode := widestMode &^ s.umask
	if old, err := s.disk.Mode(path); err == nil {
		mode &= old | (old<<3|old<<6)&0o600
	}
	return mode
}

// replaceContent writes data into a file that cannot be replaced. tmp, which
// holds data too, is kept beside it until that is done.
//
// Rule: R-5.
func (s *Writer) replaceContent(path, tmp string, data []byte) error {
	kept, err := s.keepCopy(path, tmp, data)
	if err != nil {
		return err
	}
	f, err := s.disk.Open(path, os.O_WRONLY, 0)
	if err != nil {
		s.log.Warn("Could not open config file (" + strerror.Text(err) + ")")
		return err
	}
	if err := s.overwrite(f, data); err != nil || !kept {
		return err
	}
	// The disk is full, so the next save needs the same blocks again.
	if tmp == path+reserveSuffix && s.disk.Rename(path+copySuffix, tmp) == nil {
		return s.syncDir(path)
	}
	_, err = s.dropCopy(path)
	return err
}

// overwrite gives an open file a new content, durably, and closes it.
func (s *Writer) overwrite(f File, data []byte) error {
	n, err := f.Write(data)
	if err == nil {
		// Not cut before it is written: a crash leaves each sector as it was or as it will be, by
		// which recovery knows the file.
		err = f.Truncate(int64(len(data)))
	}
	if err == nil {
		err = f.Sync()
	}
	if closeErr := f.Close(); err == nil {
		err = closeErr
	}
	if err != nil {
		s.log.Warn(fmt.Sprintf("Failed after writing (%d) bytes to config file (%s)", n, strerror.Text(err)))
	}
	return err
}

func (s *Writer) syncDir(path string) error {
	err := s.disk.SyncDir(filepath.Dir(path))
	if err != nil {
		s.log.Warn("Could not sync config file dir (" + strerror.Text(err) + ")")
	}
	return err
}

// remove deletes a temporary file; if that fails it stays.
func (s *Writer) remove(tmp string) { _ = s.disk.Remove(tmp) }

// logInPlace logs, once for each reason, that a file is not replaced.
func (s *Writer) logInPlace(path string, reason error) {
	text := strerror.Text(reason)
	if s.inPlace == text {
		return
	}
	s.inPlace = text
	s.log.Info("Config file " + path + " cannot be replaced (" + text + "); writing it in place instead")
}

// Probe checks whether Save would succeed, without changing the file.
//
// Rule: E-45.
func (s *Writer) Probe(path string) error {
	data, err := s.Read(path)
	if err != nil {
		return err
	}
	tmp, err := s.stage(path, data)
	if errors.Is(err, errReadOnlyDir) {
		// As save does it: a file that can be opened can be written in place.
		f, openErr := s.disk.Open(path, os.O_WRONLY, 0)
		if openErr == nil {
			return f.Close()
		}
		s.log.Warn("Could not create tmp config file (" + strerror.Text(err) + ")")
	}
	if isDiskFull(err) && s.fillReserve(path, 0, len(data)) == nil {
		return nil
	}
	if err != nil {
		return err
	}
	return s.disk.Remove(tmp)
}

// Recover restores a file from its recovery copy if a crash interrupted an in-place write.
// Call it at startup, before reading the file. An intact file is not modified.
func Recover(path string, trusted Owners, log *slog.Logger) error {
	return (&Writer{disk: OSDisk{trusted}, log: log}).recover(path)
}

// recover is Recover on any disk.
func (s *Writer) recover(path string) error {
	data, err := s.unsealedCopy(path)
	if err != nil {
		return err
	}
	if data == nil {
		var ok bool
		if data, ok = s.unfinished(path); !ok {
			return nil
		}
	}
	now, err := s.disk.ReadFile(path)
	if err == nil && bytes.Equal(now, data) {
		_, _ = s.dropCopy(path) // one that stays says what the file says; the next save tries again
		return nil
	}
	flag := os.O_WRONLY
	if errors.Is(err, fs.ErrNotExist) {
		// Never write into a file that another user creates at this moment.
		flag |= os.O_CREATE | os.O_EXCL
	} else if err != nil {
		return err
	}
	mode, err := s.disk.Mode(path + copySuffix)
	if err != nil {
		return err
	}
	f, err := s.disk.Open(path, flag, mode)
	if err == nil {
		err = s.overwrite(f, data)
	}
	if err != nil {
		return fmt.Errorf("restore %s from its recovery copy: %w", path, err)
	}
	s.log.Warn("Config file " + path + " was partially written and has been restored from its recovery copy")
	_, _ = s.dropCopy(path)
	return nil
}
