package disk

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"gosentinel/integration/fixture"
)

// FileSystem is a type that mkfs knows.
type FileSystem string

// The file systems that hosts can have.
const (
	Ext4 FileSystem = "ext4"
	XFS  FileSystem = "xfs"
)

// The ioctl requests and their argument, from linux/fs.h.
const (
	shutDown   = 0x8004587d
	freeze     = 0xc0045877
	thaw       = 0xc0045878
	noLogFlush = 2
)

// Disk is a file system in a sparse image.
type Disk struct {
	Dir string // the mount point

	t       testing.TB
	image   string
	device  *Disk // holds the image of a disk that can stall
	stalled bool
	limit   int // in MB/s, or 0
}

// New creates the directory dir, and mounts a new file system on it until the test ends.
func New(t testing.TB, dir string, kind FileSystem, megabytes int) *Disk {
	return format(t, dir, dir+".img", kind, megabytes)
}

// NewStallable is New for a disk that supports Stall.
func NewStallable(t testing.TB, dir string, kind FileSystem, megabytes int) *Disk {
	device := New(t, dir+"-device", Ext4, 2*megabytes)
	d := format(t, dir, filepath.Join(device.Dir, "image"), kind, megabytes)
	d.device = device
	return d
}

func format(t testing.TB, dir, image string, kind FileSystem, megabytes int) *Disk {
	fixture.Needs(t, unix.Access("/dev/loop-control", unix.W_OK) == nil, "root and loop devices")
	mkfs, err := exec.LookPath("mkfs." + string(kind))
	fixture.Needs(t, err == nil, "mkfs."+string(kind))
	d := &Disk{Dir: dir, t: t, image: image}
	d.run("truncate", "--size", fmt.Sprint(megabytes, "M"), image)
	if kind == Ext4 {
		// A small image would get smaller blocks than a server's disk has.
		d.run(mkfs, "-q", "-b", "4096", "-N", "4000", "-m", "0", "-E", "lazy_itable_init=0", image)
	} else {
		d.run(mkfs, "-q", image)
	}
	d.mount()
	t.Cleanup(d.unmount)
	return d
}

func (d *Disk) run(program string, args ...string) {
	out, err := exec.Command(program, args...).CombinedOutput()
	require.NoError(d.t, err, "%s: %s", program, out)
}

func (d *Disk) mount() {
	require.NoError(d.t, os.Mkdir(d.Dir, 0o755))
	d.run("mount", "-o", "loop", d.image, d.Dir)
	d.throttle(d.limit)
}

// Limit slows reads and writes down to that many megabytes a second each. It needs cgroup v1, whose
// root group also covers the kernel's own writeback.
func (d *Disk) Limit(megabytes int) {
	fixture.Needs(d.t, unix.Access(throttleFiles+"write_bps_device", unix.W_OK) == nil, "the blkio controller of cgroup v1")
	d.limit = megabytes
	d.throttle(megabytes)
}

const throttleFiles = "/sys/fs/cgroup/blkio/blkio.throttle."

// throttle sets the rate of the image's loop device, and of no other. 0 removes the limit.
func (d *Disk) throttle(megabytes int) {
	if d.limit == 0 {
		return
	}
	var stat unix.Stat_t
	require.NoError(d.t, unix.Stat(d.Dir, &stat))
	device := fmt.Sprintf("%d:%d", unix.Major(stat.Dev), unix.Minor(stat.Dev))
	require.True(d.t, d.backs("/sys/dev/block/"+device), "%s is not mounted from %s", d.Dir, d.image)
	for _, name := range []string{"read_bps_device", "write_bps_device"} {
		require.NoError(d.t, os.WriteFile(throttleFiles+name, fmt.Appendf(nil, "%s %d", device, megabytes*1e6), 0))
	}
}

// unmount removes the mount point too, which detaches the copies of the mount in other hosts' namespaces.
func (d *Disk) unmount() {
	d.throttle(0) // the next user of the loop device would inherit the limit
	require.NoError(d.t, unix.Unmount(d.Dir, unix.MNT_DETACH))
	require.NoError(d.t, os.Remove(d.Dir))
}

// backs reports whether the image backs a block device, given as a directory in /sys.
func (d *Disk) backs(device string) bool {
	backing, _ := os.ReadFile(filepath.Join(device, "loop/backing_file")) // other devices have no such file
	image, err := filepath.EvalSymlinks(d.image)
	return err == nil && strings.TrimSpace(string(backing)) == image
}

// control sends an ioctl, but only to the image's file system. If the mount were missing, the request
// would otherwise stop one of the machine's own.
func (d *Disk) control(request uint, argument int) error {
	dir, err := os.Open(d.Dir)
	if err != nil {
		return err
	}
	defer dir.Close()
	var stat unix.Stat_t
	err = unix.Fstat(int(dir.Fd()), &stat)
	if err != nil {
		return err
	}
	if !d.backs(fmt.Sprintf("/sys/dev/block/%d:%d", unix.Major(stat.Dev), unix.Minor(stat.Dev))) {
		return fmt.Errorf("%s is not mounted from %s", d.Dir, d.image)
	}
	return unix.IoctlSetPointerInt(int(dir.Fd()), request, argument)
}

// Fill takes all free space, until the test calls Free. A supervisor deletes its journal to make room,
// so the test may have to repeat it.
func (d *Disk) Fill() {
	const block = 4096
	file, err := os.OpenFile(d.filler(), os.O_CREATE|os.O_WRONLY, 0o600)
	require.NoError(d.t, err)
	defer file.Close()
	size, err := file.Seek(0, io.SeekEnd)
	require.NoError(d.t, err)
	for step := int64(1 << 30); step >= block; step /= 2 {
		for unix.Fallocate(int(file.Fd()), 0, size, step) == nil {
			size += step
		}
	}
}

// Free undoes Fill.
func (d *Disk) Free() { require.NoError(d.t, os.Remove(d.filler())) }

func (d *Disk) filler() string { return filepath.Join(d.Dir, "filler") }

// Sync flushes the file system.
func (d *Disk) Sync() { d.run("sync", "--file-system", d.Dir) }

// Stall hangs the device below the page cache until Resume: write returns, and fsync does not.
func (d *Disk) Stall() {
	d.t.Cleanup(d.Resume)
	require.NoError(d.t, d.device.control(freeze, 0))
	d.stalled = true
}

// Resume ends a stall.
func (d *Disk) Resume() {
	if d.stalled {
		require.NoError(d.t, d.device.control(thaw, 0))
		d.stalled = false
	}
}

// CutPower shuts the file system down without a flush. End its processes, and then call Remount.
func (d *Disk) CutPower() {
	if d.stalled {
		// The shutdown would wait for the pending writes, so keep the image as it is without them.
		d.run("cp", "--sparse=always", d.image, d.stalledImage())
		d.Resume()
	}
	require.NoError(d.t, d.control(shutDown, noLogFlush))
}

func (d *Disk) stalledImage() string { return d.Dir + "-stalled.img" }

// Remount drops the page cache and replays the journal, as a boot does.
func (d *Disk) Remount() {
	d.unmount()
	fixture.Until(d.t, time.Minute, func() error {
		devices, err := filepath.Glob("/sys/block/loop*")
		for _, device := range devices {
			if d.backs(device) {
				return fmt.Errorf("a process still uses %s", d.Dir)
			}
		}
		return err
	})
	_, err := os.Stat(d.stalledImage())
	if err == nil {
		d.run("mv", d.stalledImage(), d.image)
	}
	d.mount()
}
