package bootstrap

import (
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/rules/cluster"
)

// Warnings makes the secrets private, and describes those that are still exposed, probably mistyped or due to expire.
//
// Rule: M-62.
func (d *Directory) Warnings() (warnings []string) {
	for _, name := range d.private.Names() {
		if path.Ext(name) == ".pass" && hasOuterSpace(d.private[name]) {
			warnings = append(warnings, filepath.Join(d.root, privateDir, name)+" has a leading or trailing space, which is part of the password")
		}
	}
	if !d.fitsDotNet() {
		warnings = append(warnings, "a connection string of StackExchange.Redis cannot hold the password of app, which has a comma, an outer space or invalid UTF-8; "+
			"to get "+localPath(d.root, clientsDir, appDotNet)+", run "+d.ApplyCommand("--rotate app"))
	}
	server := d.suppliedFiles()["server.conf"]
	if cluster.ReadBusTLS(func(name string) string { return lastValue(server, name) }).RejectsResumingClients() {
		warnings = append(warnings, cluster.ResumptionWarning)
	}
	expiry := d.expiryWarning()
	if expiry != "" {
		warnings = append(warnings, expiry)
	}
	var readable, tracked []string
	listed, _ := d.git("", "ls-files", "-z") // Revise reports a git that fails
	inGit := strings.Split(string(listed), "\x00")
	for _, pattern := range []string{"private/*.key", "*/*.pass", "*/tls.key", "clients/*url", "clients/*-dotnet", "clients/proxy-*.conf", "renewed/*/*/tls.key"} {
		names, _ := fs.Glob(d.disk.FS(), pattern) // the patterns are valid
		for _, name := range names {
			if !d.protect(name) {
				readable = append(readable, filepath.Join(d.root, name))
			}
			if slices.Contains(inGit, name) {
				tracked = append(tracked, filepath.Join(d.root, name))
			}
		}
	}
	if readable != nil {
		warnings = append(warnings, fmt.Sprintf("secrets such as %s are readable by other users; as their owner, run chmod -R go= %s", readable[0], localPath(d.root)))
	}
	if tracked != nil {
		warnings = append(warnings, fmt.Sprintf("git tracks secrets such as %s; back up the directory, and run git rm -r --cached %s && git add %[2]s", tracked[0], localPath(d.root)))
	}
	return warnings
}

// protect makes a secret unreadable to other users, and reports whether it has succeeded. Only the file's owner can.
func (d *Directory) protect(name string) bool {
	info, err := d.disk.Stat(name)
	if err != nil || info.Mode()&0o044 == 0 {
		return true
	}
	err = d.disk.Chmod(name, info.Mode()&0o700)
	return err == nil
}

func hasOuterSpace(file []byte) bool {
	for _, password := range hostplan.Passwords(file) {
		if strings.TrimSpace(password.Reveal()) != password.Reveal() {
			return true
		}
	}
	return false
}
