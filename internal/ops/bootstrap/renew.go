package bootstrap

import (
	"crypto/tls"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"
)

// Renew issues new keys and certificates, and returns the instructions for the user. It converts no
// directory, because a conflict must not let certificates expire.
//
// Rule: M-21.
func Renew(root, name string, now time.Time) (string, error) {
	d, err := load(root, name)
	if err != nil {
		return "", err
	}
	defer d.Close()
	err = d.requireTLS()
	if err != nil {
		return "", err
	}
	v := d.view()
	v.Source, err = d.renew(d.Hosts, now)
	if err != nil {
		return "", err
	}
	if d.isConverted() {
		_, _ = d.save(now) // apply repeats this, and reports an edit that is in the way
	}
	return string(render("renewed", v)), nil
}

func (d *deployment) requireTLS() error {
	if d.NoTLS {
		return invalid("group %s was created with --no-tls, so it has no certificates", d.Name)
	}
	return nil
}

// renew returns the directory of the new certificates.
func (d *deployment) renew(hosts []string, now time.Time) (string, error) {
	target := filepath.Join(renewedDir, now.UTC().Format("20060102-150405"))
	for _, host := range hosts {
		files, err := d.certificates(host, now)
		if err != nil {
			return "", err
		}
		err = WriteFiles(d.disk, filepath.Join(target, hostDir(host)), nil, files)
		if err != nil {
			return "", errors.Join(err, d.disk.RemoveAll(target))
		}
	}
	return filepath.Join(d.root, target), nil
}

// SetEndpoint changes the name in the URL and the certificates, and returns the instructions for the user.
//
// Rule: M-21.
func SetEndpoint(root, name, endpoint string, now time.Time) (string, error) {
	return edit(root, name, "endpoint", now, func(d *deployment) error {
		previous := d.Endpoint
		d.Endpoint = endpoint
		err := d.check()
		if err != nil || d.NoTLS {
			return err
		}
		// Applications cannot all switch at the moment of the rollout.
		d.previousEndpoint = previous
		var outdated []string
		for _, host := range d.Hosts {
			pair, err := tls.X509KeyPair(d.stored[host]["tls.crt"], d.stored[host]["tls.key"])
			switch {
			case err != nil || slices.Contains(pair.Leaf.Issuer.Organization, caOrganization):
				outdated = append(outdated, host)
			case pair.Leaf.VerifyHostname(d.VerifiedName(host)) != nil:
				return fmt.Errorf("the tls.crt of %s is from another CA and does not name %s; replace it first", host, d.VerifiedName(host))
			}
		}
		_, err = d.renew(outdated, now)
		return err
	})
}

// NewCA creates the CA for later certificates, and returns the instructions for the user. The previous
// CA stays trusted.
//
// Rule: M-21.
func NewCA(root, name string, now time.Time) (string, error) {
	return edit(root, name, "new-ca", now, func(d *deployment) error {
		err := d.requireTLS()
		if err != nil {
			return err
		}
		if d.private["ca.key"] != nil {
			return fmt.Errorf("%s exists, and init overwrites nothing; to replace the CA, move that file away first", filepath.Join(d.root, privateDir, "ca.key"))
		}
		return d.addCA(now)
	})
}

// addCA puts the new certificate first, because the first one issues certificates.
func (d *deployment) addCA(now time.Time) error {
	ca, err := newCA(d.Name, now)
	if err != nil {
		return err
	}
	d.private["ca.crt"] = slices.Concat(ca.certificate, d.private["ca.crt"])
	d.private["ca.key"] = ca.key
	return nil
}
