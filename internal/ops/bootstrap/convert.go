package bootstrap

import (
	"bytes"
	"fmt"
	"path"
	"slices"
	"strings"

	"gosentinel/internal/ops/hostplan"
)

// A directory from 0.3.0 has only the hosts' files, and no layoutFile.
//
// Rule: M-51.

const (
	layoutFile    = "layout"
	layoutVersion = "2\n"
)

func (d *deployment) isConverted() bool { return d.private[layoutFile] != nil }

// convert makes the shared files from those of the hosts, in memory.
func (d *deployment) convert() error {
	if d.isConverted() {
		if strings.TrimSpace(string(d.private[layoutFile])) != strings.TrimSpace(layoutVersion) {
			return fmt.Errorf("%s is damaged or names the layout of a later release; this one reads layout 2", path.Join(d.root, privateDir, layoutFile))
		}
		return nil
	}
	// 0.3.0 did not need the directory of a host again, so it may have been deleted.
	hosts := slices.DeleteFunc(slices.Clone(d.Hosts), func(host string) bool { return len(d.stored[host]) == 0 })
	conflicts := d.convertSecrets(hosts)
	for _, name := range sharedFiles {
		conflicts = append(conflicts, d.convertFile(name, hosts)...)
	}
	if len(conflicts) > 0 {
		return fmt.Errorf("cannot convert %s to one shared configuration, and nothing was changed. Make these copies equal, "+
			"and move a setting for one host into a file that its configuration includes. %s", d.root, strings.Join(conflicts, ". "))
	}
	d.converted = map[string][]string{}
	for _, host := range hosts {
		for _, files := range append(d.renewals(host), d.stored[host]) {
			for _, name := range files.Names() {
				d.converted[host] = append(d.converted[host], hostplan.Digest(files[name]))
			}
		}
	}
	return nil
}

func (d *deployment) convertSecrets(hosts []string) (conflicts []string) {
	for _, name := range d.private.Names() {
		if path.Ext(name) != ".pass" && name != "ca.crt" {
			continue
		}
		text := bytes.TrimRight(d.private[name], "\r\n")
		for _, host := range hosts {
			own, exists := d.stored[host][name]
			if exists && !bytes.Equal(bytes.TrimRight(own, "\r\n"), text) {
				conflicts = append(conflicts, fmt.Sprintf("%s/%s differs from %s/%[2]s", hostDir(host), name, privateDir))
			}
		}
		d.private[name] = slices.Concat(text, []byte("\n"))
	}
	return conflicts
}

func (d *deployment) convertFile(name string, hosts []string) (conflicts []string) {
	if len(hosts) == 0 && d.shared[name] == nil {
		d.shared[name] = render(name, d.view())
	}
	source := name
	for _, host := range hosts {
		text := d.generalize(name, host, hosts)
		switch {
		case text == nil && name == "backup.env":
		case text == nil:
			conflicts = append(conflicts, path.Join(hostDir(host), name)+" is missing or empty")
		case d.shared[name] == nil:
			d.shared[name], source = text, path.Join(hostDir(host), name)
		case !slices.Equal(hostplan.Directives(d.shared[name]), hostplan.Directives(text)):
			conflicts = append(conflicts, fmt.Sprintf("%s/%s differs from %s: %s", hostDir(host), name, source, strings.Join(hostplan.Difference(d.shared[name], text), "; ")))
		}
	}
	return conflicts
}

// generalize reverses expand for one host's file.
func (d *deployment) generalize(name, host string, hosts []string) []byte {
	originals := map[string]string{}
	for line := range strings.Lines(string(render(name, d.view()))) {
		for expanded := range strings.Lines(string(d.expand([]byte(line), host))) {
			originals[expanded] = line
		}
	}
	// 0.3.0 set this to the number of hosts at the time, so added hosts differ without any edit.
	parallelSyncs := func(host string) string {
		return fmt.Sprintf("sentinel parallel-syncs %s %d\n", d.Name, bytes.Count(d.stored[host]["supervisor.conf"], []byte("\nsentinel ")))
	}
	originals[parallelSyncs(host)] = parallelSyncs(hosts[0])
	replicas := fmt.Sprintf("sentinel known-replica %s @EACH_REPLICA@ %d\n", d.Name, d.ServerPort)
	var lines [][]byte
	for line := range strings.Lines(string(d.stored[host][name])) {
		line = strings.TrimRight(line, "\r\n")
		isOwn := slices.ContainsFunc(hosts, func(other string) bool { return !bytes.Contains(d.stored[other][name], []byte(line)) })
		line += "\n"
		switch {
		case originals[line] != "":
			line = originals[line]
		case isOwn:
			line = strings.ReplaceAll(line, host, "@HOST@")
		}
		lines = append(lines, []byte(line))
		if strings.HasPrefix(line, "sentinel monitor "+d.Name+" ") {
			lines = append(lines, []byte(replicas)) // a group of one host had no such line
		}
	}
	return slices.Concat(slices.CompactFunc(lines, bytes.Equal)...)
}
