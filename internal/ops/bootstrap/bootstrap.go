package bootstrap

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/wire/syntax"
	"gosentinel/quorum"
)

const (
	clientsDir  = "clients"
	privateDir  = "private"
	renewedDir  = "renewed"
	removedDir  = "removed" // the hosts that apply has yet to stop
	scriptsDir  = "scripts"
	groupFile   = "group.json"
	maxFileSize = 1 << 20
)

// passwordFiles has one file per ACL user, and the secret that signs hellos.
var passwordFiles = []string{"admin.pass", "app.pass", "hello.pass", "peer.pass", "replica.pass", "sentinel.pass", "server.pass", "viewer.pass"}

// sharedFiles are the editable files from which each host's are derived. Only backup.env is optional.
var sharedFiles = []string{"backup.env", "profile", "sentinel.conf", "server.conf", "server.env", "supervisor.conf"}

// deployment is a group's directory.
type deployment struct {
	Group
	root    string
	removed []string
	// removedWitnesses are the removed hosts that had no server.
	removedWitnesses []string
	record           record
	formerURLHost    string // for the instructions
	previousEndpoint string // which new certificates name too
	// delivered are the hosts for which apply derives files. It has fetched their certificates, so it may renew them.
	delivered []string
	// memoryLimit is the derived maxmemory. Until apply sets it, each host's files keep theirs.
	memoryLimit *int64
	// leavesLimitToHosts says that a server without a limit derives its own. Until apply sets it, each host's files keep their choice.
	leavesLimitToHosts *bool

	shared, private directory
	folders         map[string]directory // the scripts and the hosts' files, by directory
	stored          map[string]directory // what is on disk, by directory
	converted       map[string][]string  // hostplan.Manifest.Converted by host, during a conversion
	generated       []string             // new password files

	disk *os.Root
	lock *os.File
}

func newPassword() []byte { return []byte(rand.Text() + "\n") }

func newDeployment(root string, g Group) *deployment {
	return &deployment{Group: g, root: root, shared: directory{}, private: directory{}, folders: map[string]directory{}, stored: map[string]directory{}}
}

// Create writes a new group below root, and returns the instructions for the user.
//
// Rule: M-20.
func Create(root string, g Group, hosts []string, now time.Time) (string, error) {
	return createWith(root, g, hosts, now, func(*Group) error { return nil })
}

// CreateCluster is Create for a Redis Cluster.
//
// Rule: M-100.
func CreateCluster(root string, g Group, hosts []string, shards int, now time.Time) (string, error) {
	return createWith(root, g, hosts, now, func(g *Group) error { return g.placeShards(shards) })
}

func createWith(root string, g Group, hosts []string, now time.Time, complete func(*Group) error) (string, error) {
	d := newDeployment(root, g)
	err := d.check()
	if err != nil {
		return "", err
	}
	d.Witnesses = nil
	_, err = d.addMembers(hosts, g.Witnesses)
	if err != nil {
		return "", err
	}
	d.setDefaults()
	err = complete(&d.Group)
	if err != nil {
		return "", err
	}
	for _, name := range passwordFiles {
		d.private[name] = newPassword()
	}
	for _, name := range sharedFiles {
		d.shared[name] = render(name, d.view())
	}
	if !d.NoTLS {
		err = d.addCA(now)
		if err != nil {
			return "", err
		}
	}
	err = d.create(now) // the instructions depend on what it has written
	return d.instructions("created"), err
}

// create writes a new directory, or leaves nothing behind.
func (d *deployment) create(now time.Time) error {
	err := os.MkdirAll(d.root, 0o700)
	if err != nil {
		return err
	}
	err = d.acquire()
	if err != nil {
		return err
	}
	defer d.Close()
	// Scripts that were already there would be delivered to the hosts.
	created := slices.Concat([]string{privateDir, clientsDir, scriptsDir, removedDir}, d.Hosts, sharedFiles)
	err = d.requireAbsent(created)
	if err != nil {
		return err
	}
	_, err = d.save(now)
	if err != nil {
		for _, name := range append(created, recordFile) {
			err = errors.Join(err, d.disk.RemoveAll(hostDir(name)))
		}
	}
	return err
}

func (d *deployment) requireAbsent(names []string) error {
	for _, name := range names {
		_, err := d.disk.Lstat(hostDir(name))
		if err == nil {
			return fmt.Errorf("%s already exists, and init overwrites nothing; for an existing group use --add or --renew, and otherwise --dir", filepath.Join(d.root, hostDir(name)))
		}
	}
	return nil
}

// edit opens a group, changes it, and derives the hosts' directories again.
func edit(root, name, instructions string, now time.Time, change func(*deployment) error) (string, error) {
	d, err := load(root, name)
	if err != nil {
		return "", err
	}
	defer d.Close()
	err = d.convert()
	if err == nil {
		err = change(d)
	}
	if err != nil {
		return "", err
	}
	_, err = d.save(now)
	return d.instructions(instructions), err
}

// Add writes the directories of further hosts, and returns the instructions for the user.
//
// Rule: M-21.
func Add(root, name string, hosts []string, now time.Time, witnesses ...string) (string, error) {
	return edit(root, name, "added", now, func(d *deployment) error {
		if !d.NoTLS && d.private["ca.key"] == nil {
			return errNoCAKey
		}
		added, err := d.addMembers(hosts, witnesses)
		if err != nil {
			return err
		}
		for _, host := range added {
			changesRole := slices.Contains(d.removedWitnesses, host) != slices.Contains(d.Witnesses, host)
			if changesRole && slices.Contains(d.removed, host) {
				return invalid("apply the removal of %s before you add it in another role", host)
			}
		}
		added = slices.DeleteFunc(slices.Clone(added), func(host string) bool { return slices.Contains(d.removed, host) })
		d.removed = slices.DeleteFunc(d.removed, func(host string) bool { return slices.Contains(d.Hosts, host) })
		return cmp.Or(d.rebalance(), d.requireAbsent(added))
	})
}

// Remove marks hosts for removal, and returns the instructions for the user.
//
// Rule: M-21.
func Remove(root, name string, hosts []string, now time.Time) (string, error) {
	return edit(root, name, "removed", now, func(d *deployment) error {
		before := Group{Hosts: slices.Clone(d.Hosts), Endpoint: d.Endpoint}
		for _, word := range syntax.List(hosts...) {
			host, _ := CanonicalHost(word)
			k := slices.Index(d.Hosts, host)
			if k < 0 {
				return invalid("%q is not in the group, whose hosts are %s; if a removed host has returned, use --add and then --remove", syntax.Redact(word), strings.Join(d.Hosts, ", "))
			}
			d.Hosts, d.removed = slices.Delete(d.Hosts, k, k+1), append(d.removed, host)
			k = slices.Index(d.Witnesses, host)
			if k >= 0 {
				d.Witnesses = slices.Delete(d.Witnesses, k, k+1)
				d.removedWitnesses = append(d.removedWitnesses, host)
			}
		}
		if len(d.Servers()) < d.minimumServers() {
			return invalid("the group must keep at least %d hosts with a server; add the replacement first", d.minimumServers())
		}
		if len(d.Hosts) < d.Quorum {
			return invalid("the group must keep at least %d hosts; add the replacement first", d.Quorum)
		}
		d.formerURLHost = before.RemovedURLHost(d.removed)
		slices.Sort(d.removed)
		d.Quorum = min(d.Quorum, quorum.Majority(len(d.Hosts)))
		return d.rebalance()
	})
}

// minimumServers is the number with which synchronous mode, or a group with a witness, survives the loss of one.
func (d *deployment) minimumServers() int {
	for _, line := range hostplan.Directives(d.shared["sentinel.conf"]) {
		var replicas int
		_, err := fmt.Sscanf(line, "#gosentinel sync-replicas "+d.Name+" %d", &replicas)
		if err == nil && replicas > 0 {
			return replicas + 2 // with the master and a spare
		}
	}
	if len(d.Witnesses) > 0 {
		return witnessedServers
	}
	return 1
}

func (d *deployment) encode() []byte {
	text, _ := json.MarshalIndent(d.Group, "", "  ") // it has only strings, numbers and Booleans
	return append(text, '\n')
}

func notFound(root string, cause error) error {
	return fmt.Errorf("cannot open the group in %s; give the directory that init wrote, with --dir for init: %w", root, cause)
}

func (d *deployment) decode(text []byte, name string) error {
	decoder := json.NewDecoder(bytes.NewReader(syntax.Decode(text)))
	decoder.DisallowUnknownFields()
	err := decoder.Decode(&d.Group)
	switch {
	case d.Version > clusterVersion || (err == nil && d.Version < groupVersion):
		return fmt.Errorf("it has version %d, and this gosentinel reads versions %d and %d", d.Version, groupVersion, clusterVersion)
	case err != nil:
		return err
	case name != "" && d.Name != name:
		return fmt.Errorf("it describes the group %q, not %q", d.Name, name)
	case d.Quorum < 1:
		return errors.New("quorum must be at least 1")
	}
	hosts := d.Hosts
	d.Hosts = nil
	_, err = d.addHosts(hosts)
	return errors.Join(err, d.check(), d.checkWitnesses(), d.checkPlacement())
}
