package bootstrap

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/wire/acl"
	"gosentinel/internal/wire/syntax"
)

// derive returns a host's directory. Its certificate and key, and files that an operator has added, stay.
//
// Rule: M-51.
func (d *deployment) derive(host string, now time.Time) (directory, error) {
	wanted := directory{}
	supplied := d.supply(host).Files
	for name, text := range supplied {
		wanted[name] = d.expand([]byte(text), host)
	}
	serverConfig, err := d.withPasswords([]byte(supplied["server.conf"]))
	if err != nil {
		return nil, err
	}
	wanted["server.conf"] = d.expand(serverConfig, host)
	if slices.Contains(d.Witnesses, host) {
		removeServer(wanted)
	}
	d.addNames(wanted, host)
	d.addLimit(wanted, host)
	d.addNodes(wanted, host)
	for name, text := range d.folders[scriptsDir] {
		wanted[hostplan.ScriptsDir+name] = text
	}
	for name, text := range d.private {
		if path.Ext(name) == ".pass" || name == "ca.crt" {
			wanted[name] = text
		}
	}
	dir := filepath.Join(d.root, hostDir(host))
	manifest, err := d.stored[host].Manifest()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	if manifest.Version == 0 {
		manifest.Converted = d.converted[host]
	}
	wanted.Seal(manifest.Converted)
	files, edited, err := d.folders[hostDir(host)].Merge(wanted)
	if len(edited) > 0 {
		return nil, fmt.Errorf("%s is derived, but has been edited; make that edit in %s, and delete the derived file",
			filepath.Join(dir, edited[0]), filepath.Join(d.root, d.sourceOf(edited[0])))
	}
	if err != nil {
		return nil, err
	}
	err = d.addCertificate(files, host, now)
	if err != nil || !slices.Contains(d.delivered, host) {
		return files, err
	}
	return files, d.extendCertificate(files)
}

// addLimit gives server.conf the derived maxmemory.
//
// Rule: M-140.
func (d *deployment) addLimit(files directory, host string) {
	stored := d.stored[host]
	files.AddLimit(*cmp.Or(d.memoryLimit, new(stored.DerivedLimit())))
	if *cmp.Or(d.leavesLimitToHosts, new(stored.LeavesLimitToHost())) {
		files.LeaveLimitToHost()
	}
}

// removeServer turns a host's files into those of a witness.
//
// Rule: M-66.
func removeServer(files directory) {
	serverProbe := regexp.MustCompile(`(?m)^(probe.*?) +` + regexp.QuoteMeta(files.Option("supervisor.conf", "http ")) + `\b`)
	files["profile"] = serverProbe.ReplaceAll(files["profile"], []byte("$1"))
	for _, name := range []string{"backup.env", "server.conf", "server.env", "supervisor.conf"} {
		delete(files, name)
	}
	// A witness takes no backups, so it needs no secret of their storage.
	maps.DeleteFunc(files, func(name string, _ []byte) bool { return strings.HasPrefix(name, "RCLONE_") })
}

func (d *deployment) sourceOf(name string) string {
	if slices.Contains(d.ShardNames(), strings.TrimSuffix(name, ".conf")) {
		return "server.conf"
	}
	if d.private[name] != nil {
		return filepath.Join(privateDir, name)
	}
	return name
}

// renewals returns what --renew has written for a host, oldest first.
func (d *deployment) renewals(host string) (all []directory) {
	dirs, _ := fs.Glob(d.disk.FS(), path.Join(renewedDir, "*", hostDir(host))) // a host has no wildcards
	for _, dir := range dirs {
		files, _ := ReadFiles(d.disk.FS(), dir) // an unusable certificate is never selected
		all = append(all, files)
	}
	return all
}

// addCertificate gives a host its newest certificate, or its first.
func (d *deployment) addCertificate(files directory, host string, now time.Time) error {
	if d.NoTLS {
		return nil
	}
	if files["tls.crt"] == nil {
		issued, err := d.certificates(host, now)
		if errors.Is(err, errNoCAKey) {
			return nil // only a delivery to this host needs it
		}
		if err != nil {
			return err
		}
		maps.Copy(files, issued)
		d.record.noteGenerated(files["tls.crt"])
	}
	current, err := tls.X509KeyPair(files["tls.crt"], files["tls.key"])
	renewals := d.renewals(host)
	if err == nil {
		// The renewal that the host has must not replace a certificate that apply has extended.
		taken := slices.IndexFunc(renewals, func(renewal directory) bool { return bytes.Equal(renewal["tls.key"], files["tls.key"]) })
		if taken >= 0 && d.shortLived(renewals[taken]) != nil {
			renewals = renewals[taken+1:]
		}
	}
	for _, renewal := range renewals {
		renewed, renewedErr := tls.X509KeyPair(renewal["tls.crt"], renewal["tls.key"])
		if renewedErr != nil {
			continue
		}
		// A renewal is backdated, and the operator's own certificate may not be.
		renewedAt := renewed.Leaf.NotBefore.Add(clockSkew)
		if err != nil || !renewedAt.Before(current.Leaf.NotBefore) {
			files["tls.crt"], files["tls.key"] = renewal["tls.crt"], renewal["tls.key"]
			current, err = renewed, nil
		}
	}
	if err != nil {
		return fmt.Errorf("cannot use tls.crt and tls.key of %s; issue new ones with --renew: %w", host, err)
	}
	return nil
}

var (
	passwordRule = regexp.MustCompile(`(?i)^([>#]|nopass$|off$)`)
	fileName     = regexp.MustCompile(`^\w[\w.@-]{0,63}$`)
)

// withPasswords appends hashes to each user that has no password, and generates its file if necessary.
// Naming that file in supervisor.conf instead would need a restart.
func (d *deployment) withPasswords(config []byte) ([]byte, error) {
	var lines []string
	for number, line := range syntax.Lines(string(config)) {
		words, _ := syntax.Words(line)
		if !d.lacksPassword(words) {
			lines = append(lines, line)
			continue
		}
		file := words[1] + ".pass"
		if !fileName.MatchString(words[1]) || slices.Contains(hostplan.InternalPasswords, file) {
			return nil, fmt.Errorf("%s:%d: cannot keep a password file for the user %q; choose another name", filepath.Join(d.root, "server.conf"), number, words[1])
		}
		d.generatePassword(file)
		line = strings.TrimSpace(line)
		for _, password := range hostplan.Passwords(d.private[file]) {
			line += " " + acl.HashRule(password.Reveal())
		}
		lines = append(lines, line)
	}
	return []byte(strings.Join(lines, "\n")), nil
}

// generatePassword creates a password file unless it exists.
func (d *deployment) generatePassword(file string) {
	if d.private[file] != nil {
		return
	}
	d.private[file] = newPassword()
	d.record.noteGenerated(d.private[file])
	d.generated = append(d.generated, filepath.Join(d.root, privateDir, file))
}

func (d *deployment) lacksPassword(words []string) bool {
	if len(words) < 3 || !strings.EqualFold(words[0], "user") {
		return false
	}
	isSupervised := bytes.Contains(d.shared["supervisor.conf"], []byte("\nuser-pass-file "+words[1]+"="))
	return !isSupervised && !slices.ContainsFunc(words[2:], passwordRule.MatchString)
}
