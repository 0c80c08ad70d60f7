package bootstrap

import (
	"crypto/rand"
	"fmt"
	"path"
	"path/filepath"
	"strings"

	"gosentinel/conf"
	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/ops/revision"
)

// PasswordFiles returns the password files by name, such as "app.pass".
func (d *Directory) PasswordFiles() hostplan.Files {
	files := hostplan.Files{}
	for name, text := range d.private {
		if path.Ext(name) == ".pass" {
			files[name] = text
		}
	}
	return files
}

// Rotate takes one step in each of these password files, and derives the hosts' files.
//
// Rule: M-130.
func (d *Directory) Rotate(step hostplan.Step, names []string) error {
	for _, name := range names {
		next := step.Apply(d.private[name], rand.Text())
		_, err := conf.ParseSecrets(conf.UserPassFile, next)
		if err != nil {
			return fmt.Errorf("cannot add a password to %s: %w", filepath.Join(d.root, privateDir, name), err)
		}
		d.private[name] = next
	}
	return d.Derive(nil)
}

// ApplyCommand returns the command that applies this directory with options.
func (d *Directory) ApplyCommand(options string) string {
	return "gosentinel apply " + localPath(d.root) + " " + options
}

// HandOut says where the holders of a password get its new value.
func (d *Directory) HandOut(name string) string {
	switch name {
	case "app.pass":
		return "Give the applications the new " + localPath(d.root, clientsDir, "app-url") + ", or the new version of the file in " + localPath(d.root, clientsDir) + " that they use."
	case ProxyPassword:
		if obstacle := d.proxyObstacle(); obstacle != "" {
			return "This directory cannot supply the new " + d.ProxyFile() + ": " + obstacle + "."
		}
		return "Copy the new " + localPath(d.root, clientsDir, d.ProxyFile()) + " to each application host, and run there: sudo gosentinel install-proxy " + d.ProxyFile()
	case "viewer.pass":
		return "Give Prometheus and the users of the dashboard and the read-only profile the new " + localPath(d.root, clientsDir, name) + "."
	}
	return "Give the clients of the user " + strings.TrimSuffix(name, ".pass") + " the first line of " + localPath(d.root, privateDir, name) + "."
}

// isOvertaken reports whether a password file has the step of an interrupted rotation, and another
// copy of the directory has changed that file on the hosts since. Such a step is not the operator's edit.
//
// Rule: M-130.
func isOvertaken(c revision.Copy, delivered []byte, history revision.History) bool {
	if path.Ext(c.Name) != ".pass" || c.IsFresh {
		return false
	}
	verdict, _ := history.Compare(c, delivered)
	// The last step leaves no mark in the file, but the other copy has then delivered the same content.
	isStep := hostplan.StageOf(c.Content) != hostplan.Settled || history.Precedes(c.Name, c.Content, delivered)
	return verdict == revision.Undoes && isStep
}
