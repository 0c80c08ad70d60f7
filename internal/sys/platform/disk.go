package platform

import "syscall"

// DiskSpace returns the bytes that an ordinary user may still write, and the size of the file system.
func DiskSpace(path string) (free, total int64, err error) {
	var fs syscall.Statfs_t
	err = syscall.Statfs(path, &fs)
	return int64(fs.Bavail) * int64(fs.Bsize), int64(fs.Blocks) * int64(fs.Bsize), err
}

// IsDiskFull reports whether the file system of path has no room for more data.
func IsDiskFull(path string) bool {
	const minFreeBytes = 1 << 20 // a failed write can leave a few blocks
	free, total, err := DiskSpace(path)
	return err == nil && total > 0 && free < minFreeBytes
}
