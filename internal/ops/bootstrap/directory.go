package bootstrap

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/ops/revision"
	"gosentinel/internal/sys/platform"
	"gosentinel/internal/sys/readlimit"
	"gosentinel/internal/wire/syntax"
)

// Directory is an open directory of a group.
type Directory struct {
	*deployment
	// Files are those of each host, after Derive.
	Files map[string]hostplan.Files

	history revision.History
	left    []string // as in Source
}

// Open locks and reads a group's directory. It writes nothing.
func Open(root string) (*Directory, error) {
	d, err := load(root, "")
	if err != nil {
		return nil, err
	}
	err = d.convert()
	if err != nil {
		d.Close()
		return nil, err
	}
	return &Directory{deployment: d}, nil
}

// Derive writes the files of all hosts. It fails if those of the needed hosts are incomplete.
func (d *Directory) Derive(needed []string) error {
	if needed != nil {
		d.delivered = needed
	}
	files, err := d.save(time.Now())
	if err != nil {
		return err
	}
	d.Files = files
	for _, host := range needed {
		if !d.NoTLS && files[host]["tls.crt"] == nil {
			return fmt.Errorf("%s has no certificate here, so run apply in the directory that added it. %w", host, errNoCAKey)
		}
	}
	return nil
}

// LimitMemory derives the files again with a maxmemory, or with none for 0. The operator's own setting wins.
func (d *Directory) LimitMemory(bytes int64) error {
	d.memoryLimit = &bytes
	return d.Derive(nil)
}

// LeaveLimitToHosts sets whether Derive lets the supervisors derive the maxmemory of a server that has none.
func (d *Directory) LeaveLimitToHosts(leaves bool) { d.leavesLimitToHosts = &leaves }

// Removed returns the hosts that have yet to leave the group.
func (d *Directory) Removed() []string { return slices.Clone(d.removed) }

// Generated returns the paths of the password files that Derive has created.
func (d *Directory) Generated() []string { return d.generated }

// Retire records that a removed host has left.
func (d *Directory) Retire(host string) error {
	d.removed = without(d.removed, []string{host})
	if !slices.Contains(d.left, host) {
		d.left = append(d.left, host)
	}
	err := d.disk.RemoveAll(hostDir(host))
	if err != nil {
		return err
	}
	return d.Derive(nil)
}

func (d *deployment) acquire() (err error) {
	d.disk, err = os.OpenRoot(d.root)
	if err != nil {
		return notFound(d.root, err)
	}
	d.lock, err = Lock(d.disk, ".")
	if err != nil {
		d.disk.Close()
	}
	return err
}

// Close releases the directory.
func (d *deployment) Close() {
	platform.UnlockAndClose(d.lock)
	d.disk.Close()
}

// load accepts any group if name is "".
func load(root, name string) (*deployment, error) {
	d := newDeployment(root, Group{})
	err := d.acquire()
	if err != nil {
		return nil, err
	}
	err = d.read(name)
	if err != nil {
		d.Close()
		return nil, err
	}
	return d, nil
}

func (d *deployment) read(name string) error {
	path := filepath.Join(d.root, privateDir, groupFile)
	text, err := readlimit.File(path, maxFileSize)
	if err != nil {
		return notFound(d.root, err)
	}
	err = d.decode(text, name)
	if err != nil {
		return fmt.Errorf("%s: %s", path, err)
	}
	for _, dir := range slices.Concat([]string{privateDir, clientsDir, scriptsDir, removedDir}, d.Hosts) {
		d.stored[dir], err = ReadFiles(os.DirFS(d.root), hostDir(dir))
		if err != nil {
			return fmt.Errorf("cannot read %s: %w", d.root, err)
		}
		for file, text := range d.stored[dir] {
			if dir == privateDir && filepath.Ext(file) == ".pass" && syntax.CheckEncoding(text) != nil {
				return fmt.Errorf("%s: %w", filepath.Join(d.root, dir, file), syntax.ErrEncoding)
			}
			if dir == privateDir || (dir == scriptsDir && scriptWithCRLF.Match(text)) {
				d.stored[dir][file] = hostplan.WithLF(syntax.Decode(text))
			}
		}
		d.folders[hostDir(dir)] = maps.Clone(d.stored[dir])
	}
	d.readRemovals(d.stored[removedDir])
	d.private = d.folders[privateDir]
	err = errors.Join(d.checkPasswords(nil), d.readShared())
	if err != nil {
		return err
	}
	return d.readRecord()
}

// scriptWithCRLF matches a script that git has converted, which no host could run.
var scriptWithCRLF = regexp.MustCompile(`^#!.*\r\n`)

// witnessMark is the content of a witness's file in removedDir. That of another host is empty.
const witnessMark = "witness"

func (d *deployment) readRemovals(files directory) {
	for _, file := range files.Names() {
		host, err := CanonicalHost(strings.ReplaceAll(file, "_", ":"))
		if err != nil || slices.Contains(d.Hosts, host) {
			continue
		}
		d.removed = append(d.removed, host)
		if strings.TrimSpace(string(files[file])) == witnessMark {
			d.removedWitnesses = append(d.removedWitnesses, host)
		}
	}
}

func (d *deployment) checkPasswords(required []string) error {
	for _, file := range slices.Concat(required, d.private.Names()) {
		path := filepath.Join(d.root, privateDir, file)
		if d.private[file] == nil {
			return fmt.Errorf("%s is missing; restore it. If the group has been applied, gosentinel apply --dry-run fetches it from the hosts", path)
		}
		_, err := conf.ParseSecrets(conf.UserPassFile, d.private[file])
		if err != nil && filepath.Ext(file) == ".pass" {
			return fmt.Errorf("%s is unusable: %w", path, err)
		}
	}
	return nil
}

func (d *deployment) readShared() error {
	for _, file := range sharedFiles {
		path := filepath.Join(d.root, file)
		text, err := readlimit.File(path, maxFileSize)
		isOptional := file == "backup.env" || !d.isConverted()
		switch {
		case errors.Is(err, fs.ErrNotExist) && isOptional:
		case err != nil:
			return err
		case syntax.CheckEncoding(text) != nil:
			return fmt.Errorf("%s: %w", path, syntax.ErrEncoding)
		case filepath.Ext(file) == ".conf" && len(hostplan.Directives(text)) == 0:
			// A server would start from such a file, without its passwords or its data.
			return fmt.Errorf("%s has no settings; restore it, and end its lines with LF or CRLF", path)
		default:
			d.shared[file] = hostplan.WithLF(syntax.Decode(text))
		}
	}
	d.stored["."] = maps.Clone(d.shared)
	return nil
}

// save derives every host's files, and writes nothing unless that succeeds.
func (d *deployment) save(now time.Time) (map[string]hostplan.Files, error) {
	err := cmp.Or(d.checkPasswords(passwordFiles), d.checkTopology())
	if err != nil {
		return nil, err
	}
	_, err = hostplan.UploadDestination(d.shared["backup.env"])
	if err != nil {
		return nil, fmt.Errorf("%s: %w", filepath.Join(d.root, "backup.env"), err)
	}
	_, err = d.withPasswords(d.shared["server.conf"]) // here, an error has the line number of the operator's file
	if err != nil {
		return nil, err
	}
	err = d.addProxySecrets(now)
	if err != nil {
		return nil, err
	}
	all := map[string]directory{".": maps.Clone(d.shared), privateDir: d.private, scriptsDir: d.folders[scriptsDir], clientsDir: d.clientDirectory(), removedDir: {}}
	d.private[groupFile], d.private[layoutFile] = d.encode(), []byte(layoutVersion)
	for _, host := range d.removed {
		all[removedDir][hostDir(host)] = nil
		if slices.Contains(d.removedWitnesses, host) {
			all[removedDir][hostDir(host)] = []byte(witnessMark)
		}
	}
	hosts := map[string]hostplan.Files{}
	for _, host := range d.Hosts {
		all[host], err = d.derive(host, now)
		if err != nil {
			return nil, err
		}
		hosts[host] = all[host]
		d.folders[hostDir(host)] = maps.Clone(all[host])
	}
	all["."][recordFile] = d.record.encode()
	err = d.writeIgnoreRules()
	if err != nil {
		return nil, err
	}
	// The sources come first, so that the next command completes an interrupted one.
	for _, dir := range slices.Concat([]string{".", removedDir, privateDir, scriptsDir, clientsDir}, d.Hosts) {
		err = WriteFiles(d.disk, hostDir(dir), d.stored[dir], all[dir])
		if err != nil {
			return nil, err
		}
		d.stored[dir] = maps.Clone(all[dir])
	}
	return hosts, nil
}
