package bootstrap

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/readlimit"
	"gosentinel/internal/secretfile"
	"gosentinel/internal/syntax"
)

const (
	clientsDir  = "clients"
	privateDir  = "private" // never leaves the administrator's machine
	renewedDir  = "renewed"
	groupFile   = "group.json"
	maxFileSize = 1 << 20
)

// passwordFiles has one file per ACL user, and the secret that signs hellos.
var passwordFiles = []string{"admin.pass", "app.pass", "hello.pass", "peer.pass", "replica.pass", "sentinel.pass", "server.pass", "viewer.pass"}

// deployment is a group with its secrets.
type deployment struct {
	Group
	root    string
	private directory
}

// Create writes a new group below root, and returns the instructions for the user.
//
// Rule: M-20.
func Create(root string, g Group, hosts []string, now time.Time) (string, error) {
	d := &deployment{Group: g, root: root, private: directory{}}
	err := d.check()
	if err != nil {
		return "", err
	}
	hosts, err = d.addHosts(hosts)
	if err != nil {
		return "", err
	}
	d.setDefaults()
	d.private[groupFile] = d.encode()
	for _, name := range passwordFiles {
		d.private[name] = []byte(rand.Text())
	}
	if !d.NoTLS {
		ca, err := newCA(d.Name, now)
		if err != nil {
			return "", err
		}
		d.private["ca.crt"], d.private["ca.key"] = ca.certificate, ca.key
	}
	all, err := d.hostDirectories(hosts, now)
	if err != nil {
		return "", err
	}
	all[privateDir], all[clientsDir] = d.private, d.clientDirectory()
	err = os.MkdirAll(root, 0o700)
	if err != nil {
		return "", err
	}
	return d.instructions("created", root, hosts), writeAll(root, all)
}

// Add writes the directories of further hosts, and returns the instructions for the user.
//
// Rule: M-21.
func Add(root, name string, hosts []string, now time.Time) (string, error) {
	// The draft is created first and exclusively, so that concurrent calls cannot drop each other's hosts.
	path := filepath.Join(root, privateDir, groupFile)
	draft, err := os.OpenFile(path+".new", os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if os.IsExist(err) {
		return "", fmt.Errorf("%s.new exists; delete it if no other init is running", path)
	}
	if err != nil {
		return "", notFound(root, err)
	}
	steps, err := addTo(draft, root, name, hosts, now)
	err = errors.Join(err, draft.Sync(), draft.Close())
	if err != nil {
		return "", errors.Join(err, os.Remove(draft.Name()))
	}
	return steps, os.Rename(draft.Name(), path)
}

func addTo(draft *os.File, root, name string, hosts []string, now time.Time) (string, error) {
	d, err := load(root, name)
	if err != nil {
		return "", err
	}
	hosts, err = d.addHosts(hosts)
	if err != nil {
		return "", err
	}
	all, err := d.hostDirectories(hosts, now)
	if err != nil {
		return "", err
	}
	_, err = draft.Write(d.encode())
	if err != nil {
		return "", err
	}
	return d.instructions("added", root, hosts), writeAll(root, all)
}

// Renew writes new keys and certificates to a new directory, and returns the instructions for the user.
//
// Rule: M-21.
func Renew(root, name string, now time.Time) (string, error) {
	d, err := load(root, name)
	if err != nil {
		return "", err
	}
	if d.NoTLS {
		return "", invalid("group %s was created with --no-tls, so it has no certificates", name)
	}
	all := map[string]directory{}
	for _, host := range d.Hosts {
		all[hostDir(host)], err = d.certificates(host, now)
		if err != nil {
			return "", err
		}
	}
	target := filepath.Join(root, renewedDir, now.UTC().Format("20060102-150405"))
	err = os.MkdirAll(target, 0o700)
	if err != nil {
		return "", err
	}
	return d.instructions("renewed", target, d.Hosts), writeAll(target, all)
}

func (d *deployment) encode() []byte {
	text, _ := json.MarshalIndent(d.Group, "", "  ") // it has only strings, numbers and Booleans
	return append(text, '\n')
}

func notFound(root string, cause error) error {
	return fmt.Errorf("cannot open the group in %s; give the directory that init wrote with --dir: %w", root, cause)
}

func load(root, name string) (*deployment, error) {
	path := filepath.Join(root, privateDir, groupFile)
	text, err := readlimit.File(path, maxFileSize)
	if err != nil {
		return nil, notFound(root, err)
	}
	d := &deployment{root: root, private: directory{}}
	err = d.decode(text, name)
	if err != nil {
		return nil, fmt.Errorf("%s: %s", path, err)
	}
	for _, file := range passwordFiles {
		_, err = secretfile.Read(conf.UserPassFile, filepath.Join(root, privateDir, file))
		if err != nil {
			return nil, err
		}
	}
	files := passwordFiles
	if !d.NoTLS {
		files = append([]string{"ca.crt", "ca.key"}, files...)
	}
	for _, file := range files {
		d.private[file], err = readlimit.File(filepath.Join(root, privateDir, file), maxFileSize)
		if err != nil {
			return nil, err
		}
	}
	return d, nil
}

func (d *deployment) decode(text []byte, name string) error {
	decoder := json.NewDecoder(bytes.NewReader(bytes.TrimPrefix(text, []byte("\ufeff"))))
	decoder.DisallowUnknownFields()
	err := decoder.Decode(&d.Group)
	switch {
	case syntax.IsUTF16(string(text)):
		return errors.New(syntax.UTF16Hint)
	case d.Version > groupVersion || err == nil && d.Version != groupVersion:
		return fmt.Errorf("it has version %d, and this gosentinel reads version %d", d.Version, groupVersion)
	case err != nil:
		return err
	case d.Name != name:
		return fmt.Errorf("it describes the group %q, not %q", d.Name, name)
	case d.Quorum < 1:
		return errors.New("quorum must be at least 1")
	}
	hosts := d.Hosts
	d.Hosts = nil
	_, err = d.addHosts(hosts)
	return errors.Join(err, d.check())
}
