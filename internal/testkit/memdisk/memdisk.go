package memdisk

import (
	"io/fs"
	"maps"
	"os"
	"slices"
	"sync"
	"syscall"
)

// Disk is an in-memory safefile.Disk.
type Disk struct {
	// fail is asked before each call; an error makes the call fail, without
	// effect but for half of a write.
	fail func(op, name string) error

	mu     sync.Mutex
	names  map[string]*memInode
	synced map[string]*memInode // the names as of the last SyncDir
	calls  []string
	made   uint64 // how many files
}

type memInode struct {
	data, synced string
	mode         fs.FileMode
	number       uint64
}

// newInode makes a file, with the next number.
func (d *Disk) newInode(data string, mode fs.FileMode) *memInode {
	d.made++
	return &memInode{data, data, mode, d.made}
}

// New returns a disk that holds the given files, already synced.
func New(files map[string]string) *Disk {
	d := &Disk{names: map[string]*memInode{}}
	for name, data := range files {
		d.names[name] = d.newInode(data, 0o644)
	}
	d.synced = maps.Clone(d.names)
	return d
}

// Failing returns a fault function that fails every call of one operation.
func Failing(op string, err error) func(string, string) error {
	return func(have, _ string) error {
		if have == op {
			return err
		}
		return nil
	}
}

// SetFault installs a function that can fail each call; nil removes it. It is safe while the
// disk is in use.
func (d *Disk) SetFault(fail func(op, name string) error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.fail = fail
}

// Overwrite changes a file as an external editor would.
func (d *Disk) Overwrite(name, data string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.names[name].data, d.names[name].synced = data, data
}

func (d *Disk) call(op, name string) error {
	d.mu.Lock()
	fail := d.fail
	d.mu.Unlock()
	if fail != nil {
		if err := fail(op, name); err != nil {
			return &fs.PathError{Op: op, Path: name, Err: err}
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.calls = append(d.calls, op)
	return nil
}

// PowerLoss simulates a power failure: unsynced files keep half of their new content and, if
// oldNames is set, the directory reverts to the last SyncDir.
func (d *Disk) PowerLoss(oldNames bool) {
	if oldNames {
		d.names = maps.Clone(d.synced)
	}
	for _, f := range d.names {
		if f.data != f.synced {
			f.data = torn(f.data, f.synced)
			f.synced = f.data
		}
	}
	d.fail = nil
}

// torn is old after half of a write of data.
func torn(data, old string) string {
	half := len(data) / 2
	if len(old) > half {
		return data[:half] + old[half:]
	}
	return data[:half]
}

// Content returns the content of a file, or "(missing)".
func (d *Disk) Content(name string) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	if f := d.names[name]; f != nil {
		return f.data
	}
	return "(missing)"
}

// Count returns how many calls of one operation succeeded.
func (d *Disk) Count(op string) (n int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, c := range d.calls {
		if c == op {
			n++
		}
	}
	return n
}

func (d *Disk) lookup(name string) (*memInode, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f := d.names[name]
	if f == nil {
		return nil, &fs.PathError{Op: "open", Path: name, Err: syscall.ENOENT}
	}
	return f, nil
}

// ReadFile implements safefile.Disk.
func (d *Disk) ReadFile(name string) ([]byte, error) {
	if err := d.call("read", name); err != nil {
		return nil, err
	}
	f, err := d.lookup(name)
	if err != nil {
		return nil, err
	}
	return []byte(f.data), nil
}

// ReadCopy implements safefile.Disk.
func (d *Disk) ReadCopy(name, _ string) ([]byte, error) { return d.ReadFile(name) }

// ClearCopy implements safefile.Disk.
func (d *Disk) ClearCopy(name, _ string) error {
	if err := d.call("clear", name); err != nil {
		return err
	}
	f, err := d.lookup(name)
	if err != nil {
		return err
	}
	f.data, f.synced = "", ""
	return nil
}

// Inode implements safefile.Disk.
func (d *Disk) Inode(name string) (uint64, error) {
	f, err := d.lookup(name)
	if err != nil {
		return 0, err
	}
	return f.number, nil
}

// Mode implements safefile.Disk.
func (d *Disk) Mode(name string) (fs.FileMode, error) {
	f, err := d.lookup(name)
	if err != nil {
		return 0, err
	}
	return f.mode, nil
}

// Open implements safefile.Disk.
func (d *Disk) Open(name string, flag int, perm fs.FileMode) (File, error) {
	op := "open"
	if flag&os.O_EXCL != 0 {
		op = "create"
	}
	if err := d.call(op, name); err != nil {
		return nil, err
	}
	f, err := d.lookup(name)
	if err != nil && flag&os.O_CREATE == 0 {
		return nil, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if f == nil {
		f = d.newInode("", perm)
		d.names[name] = f
	}
	if flag&os.O_TRUNC != 0 {
		f.data = ""
	}
	at := 0
	if flag&os.O_APPEND != 0 {
		at = len(f.data)
	}
	return &memFile{d, f, name, at}, nil
}

// Rename implements safefile.Disk.
func (d *Disk) Rename(from, to string) error {
	if err := d.call("rename", to); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.names[to] = d.names[from]
	delete(d.names, from)
	return nil
}

// Exchange implements safefile.Disk.
func (d *Disk) Exchange(from, to string) error {
	if err := d.call("rename", to); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.names[to], d.names[from] = d.names[from], d.names[to]
	return nil
}

// Remove implements safefile.Disk.
func (d *Disk) Remove(name string) error {
	if err := d.call("remove", name); err != nil {
		return err
	}
	if _, err := d.lookup(name); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.names, name)
	return nil
}

// SyncDir implements safefile.Disk.
func (d *Disk) SyncDir(name string) error {
	if err := d.call("syncdir", name); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.synced = maps.Clone(d.names)
	return nil
}

// memFile is an open file of a Disk.
type memFile struct {
	disk *Disk
	node *memInode
	name string
	at   int
}

func (f *memFile) Write(p []byte) (int, error) {
	if err := f.disk.call("write", f.name); err != nil {
		f.node.data = torn(string(p), f.node.data)
		return len(p) / 2, err
	}
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	rest := ""
	if f.at+len(p) < len(f.node.data) {
		rest = f.node.data[f.at+len(p):]
	}
	f.node.data = f.node.data[:f.at] + string(p) + rest
	f.at += len(p)
	return len(p), nil
}

func (f *memFile) Truncate(size int64) error {
	if err := f.disk.call("truncate", f.name); err != nil {
		return err
	}
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	f.node.data = f.node.data[:size]
	return nil
}

func (f *memFile) Chmod(mode fs.FileMode) error {
	if err := f.disk.call("chmod", f.name); err != nil {
		return err
	}
	f.node.mode = mode
	return nil
}

func (f *memFile) Sync() error {
	if err := f.disk.call("sync", f.name); err != nil {
		return err
	}
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	f.node.synced = f.node.data
	return nil
}

func (f *memFile) Close() error { return f.disk.call("close", f.name) }

// File is identical to safefile.File. It is repeated here because the tests of
// safefile import this package.
type File = interface {
	Write(p []byte) (int, error)
	Truncate(size int64) error
	Chmod(mode fs.FileMode) error
	Sync() error
	Close() error
}

// Names returns the names of all files, sorted.
func (d *Disk) Names() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Sorted(maps.Keys(d.names))
}

// Calls returns the operations that have succeeded, in order.
func (d *Disk) Calls() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.calls)
}

// Synced returns the content of an existing file as of its last Sync.
func (d *Disk) Synced(name string) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.names[name].synced
}
