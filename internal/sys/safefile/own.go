package safefile

import (
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// OpenOwn opens a file for reading only if this process's user has created it under that name. It is stricter than
// Open: in any directory, it refuses every link and every other owner, even root.
//
// Rule: D-19.
func OpenOwn(name string) (*os.File, error) {
	f, err := os.OpenFile(name, os.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	var st unix.Stat_t
	err = unix.Fstat(int(f.Fd()), &st)
	switch {
	case err != nil:
	case st.Mode&unix.S_IFMT != unix.S_IFREG || st.Nlink > 1:
		err = untrustedError{"it is not a regular file with one name", "remove " + name}
	case int(st.Uid) != os.Geteuid() && !directoryOf(name).isCreator(st.Uid):
		err = untrustedError{fmt.Sprintf("it belongs to another user (uid %d)", st.Uid), "remove " + name}
	default:
		return f, nil
	}
	f.Close()
	return nil, err
}

// isCreator reports whether the file system gives this process's new files in the directory to uid.
func (d directory) isCreator(uid uint32) bool {
	creator, known := d.creator()
	return known && uid == creator
}
