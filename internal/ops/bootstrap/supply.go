package bootstrap

import (
	"path"
	"slices"

	"gosentinel/internal/ops/defaults"
	"gosentinel/internal/ops/hostplan"
)

// supply returns the shared files with the defaults of this release, for one host. The operator's files stay as they are.
//
// Rule: M-51.
func (d *deployment) supply(host string) defaults.Result { return d.defaults(host).Supply() }

// defaults describes the directory to package defaults, for one host.
func (d *deployment) defaults(host string) defaults.Directory {
	dir := defaults.Directory{
		Name: d.Name, HostPath: path.Join(ConfigRoot, d.Name),
		Files: map[string]string{}, Templates: map[string]string{}, Own: map[string]string{},
	}
	for name, text := range d.shared {
		dir.Files[name], dir.Templates[name] = string(text), string(render(name, d.view()))
	}
	for name, text := range d.folders[hostDir(host)] {
		if !slices.Contains(sharedFiles, name) {
			dir.Own[name] = string(text)
		}
	}
	return dir
}

// ReleaseChanges compares the hosts' installed files with this release's defaults. It returns the changes that some host
// has yet to get, and the needs of the release that the operator's choices leave unmet. It must follow Derive.
func (d *Directory) ReleaseChanges(installed map[string]hostplan.Files) (pending, withheld []string) {
	for _, host := range d.Hosts {
		files, isSelected := installed[host]
		if !isSelected {
			continue
		}
		result := d.supply(host)
		for _, change := range result.Supplied {
			isPending := files[change.File] == nil || !change.IsIn(string(files[change.File]))
			isDelivered := d.Files[host][change.File] != nil // a witness has no server
			if isPending && isDelivered && !slices.Contains(pending, change.String()) {
				pending = append(pending, change.String())
			}
		}
		withheld = append(withheld, result.Withheld...)
	}
	slices.Sort(withheld)
	return pending, slices.Compact(withheld)
}
