package bootstrap

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/hostplan"
	"gosentinel/internal/readlimit"
	"gosentinel/internal/syntax"
)

// Directory is an open directory of a group, whose derived files are current.
type Directory struct {
	*deployment
	// Files are those of each host.
	Files map[string]hostplan.Files
}

// Open locks a group's directory, converts it if it is from 0.3.0, and derives the hosts' files.
func Open(root string) (*Directory, error) {
	d, err := load(root, "")
	if err != nil {
		return nil, err
	}
	opened := &Directory{deployment: d}
	err = d.convert()
	if err == nil {
		opened.Files, err = d.save(time.Now())
	}
	if err != nil {
		d.Close()
		return nil, err
	}
	return opened, nil
}

// Removed returns the hosts that have yet to leave the group.
func (d *Directory) Removed() []string { return slices.Clone(d.removed) }

// Generated returns the paths of the password files that Open has created.
func (d *Directory) Generated() []string { return d.generated }

// Retire records that a removed host has left.
func (d *Directory) Retire(host string) (err error) {
	d.removed = slices.DeleteFunc(d.removed, func(other string) bool { return other == host })
	err = d.disk.RemoveAll(hostDir(host))
	if err == nil {
		d.Files, err = d.save(time.Now())
	}
	return err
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
	d.lock.Close()
	d.disk.Close()
}

// load accepts any group if name is "".
func load(root, name string) (*deployment, error) {
	d := &deployment{root: root, shared: directory{}, stored: map[string]directory{}}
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
	}
	for _, file := range d.stored[removedDir].Names() {
		host, err := canonicalHost(strings.ReplaceAll(file, "_", ":"))
		if err == nil && !slices.Contains(d.Hosts, host) {
			d.removed = append(d.removed, host)
		}
	}
	d.private = maps.Clone(d.stored[privateDir])
	return errors.Join(d.checkPasswords(), d.readShared())
}

func (d *deployment) checkPasswords() error {
	for _, file := range slices.Concat(passwordFiles, d.private.Names()) {
		_, err := conf.ParseSecrets(conf.UserPassFile, d.private[file])
		if err != nil && filepath.Ext(file) == ".pass" {
			return fmt.Errorf("%s is missing or unusable: %w", filepath.Join(d.root, privateDir, file), err)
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
		case syntax.IsUTF16(string(text)):
			return fmt.Errorf("%s: %s", path, syntax.UTF16Hint)
		case filepath.Ext(file) == ".conf" && len(hostplan.Directives(text)) == 0:
			// A server would start from such a file, without its passwords or its data.
			return fmt.Errorf("%s has no settings; restore it, and end its lines with LF or CRLF", path)
		default:
			d.shared[file] = text
		}
	}
	d.stored["."] = maps.Clone(d.shared)
	return nil
}

// save derives every host's files, and writes nothing unless that succeeds.
func (d *deployment) save(now time.Time) (map[string]hostplan.Files, error) {
	serverConfig, err := d.withPasswords(d.shared["server.conf"])
	if err != nil {
		return nil, err
	}
	all := map[string]directory{".": d.shared, privateDir: d.private, clientsDir: {}, removedDir: {}}
	maps.Copy(all[clientsDir], d.stored[clientsDir])
	maps.Copy(all[clientsDir], d.clientDirectory())
	d.private[groupFile], d.private[layoutFile] = d.encode(), []byte(layoutVersion)
	for _, host := range d.removed {
		all[removedDir][hostDir(host)] = nil
	}
	hosts := map[string]hostplan.Files{}
	for _, host := range d.Hosts {
		all[host], err = d.derive(host, serverConfig, now)
		if err != nil {
			return nil, err
		}
		hosts[host] = all[host]
	}
	// The sources come first, so that the next command completes an interrupted one.
	for _, dir := range slices.Concat([]string{".", removedDir, privateDir, clientsDir}, d.Hosts) {
		err = WriteFiles(d.disk, hostDir(dir), d.stored[dir], all[dir])
		if err != nil {
			return nil, err
		}
		d.stored[dir] = maps.Clone(all[dir])
	}
	return hosts, nil
}
