package localproxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"gosentinel/internal/ops/bootstrap"
	"gosentinel/internal/ops/hostplan"
)

// Options configure Install.
type Options struct {
	Listen  []string      // the default is the installed file's addresses, or else the new file's
	Force   bool          // install a file that does not work now, or that replaces another group's
	Timeout time.Duration // of the trial
}

// Install makes a file the configuration of its unit, and returns the addresses at which that unit serves.
// It tries the file first, so that a bad one never replaces a proxy that works.
func Install(ctx context.Context, path string, o Options) (listen []string, err error) {
	match := fileName.FindStringSubmatch(filepath.Base(path))
	if match == nil {
		return nil, fmt.Errorf("the file must be named proxy-NAME.conf, because NAME names the service; rename %s", path)
	}
	u := unit(match[1])
	// A damaged file is replaced like a missing one.
	installed, installedErr := readFile(u.path())
	if installedErr != nil {
		installed = file{}
	}
	next, err := prepare(path, installed, o)
	if err != nil {
		return nil, err
	}
	isRunning := isActive(ctx, u.service())
	for _, address := range next.Listen {
		isOwn := isRunning && (installedErr != nil || slices.Contains(installed.Listen, address))
		if isOwn {
			continue
		}
		err = u.checkAddress(address)
		if err != nil {
			return nil, err
		}
	}
	if !o.Force {
		trial, cancel := context.WithTimeout(ctx, o.Timeout)
		defer cancel()
		err = try(trial, next.Settings)
	}
	if err != nil {
		return nil, fmt.Errorf("%w\nNothing was installed. Check that the group is running, that apply has delivered this file's password, "+
			"and that no firewall blocks these ports. To install the file anyway, add --force", err)
	}
	err = write(u.path(), next.text)
	if err != nil {
		return nil, err
	}
	err = u.start(ctx, next, isRunning)
	if errors.Is(err, errSameProcess) && installed.text != "" {
		// Otherwise the next boot would get the file that has just failed.
		return nil, cmp.Or(write(u.path(), installed.text), fmt.Errorf("%w. The service keeps its previous file", err))
	}
	return next.Listen, err
}

// checkAddress returns the reason why no proxy could listen on an address.
func (u unit) checkAddress(address string) error {
	if accepts(address) {
		return fmt.Errorf("another program listens on %s; choose another address with --listen, and use it in the application's URL. "+
			"If it is this proxy, with another IP on that port, stop its service first", address)
	}
	network, rest := endpoint(address)
	if filepath.Dir(rest) == u.runtimeDirectory() {
		return nil
	}
	if network == "unix" && !strings.HasPrefix(rest, "@") {
		return fmt.Errorf("the proxy cannot listen on %s, because its service has a private /tmp and can create a socket only in %s; "+
			"use --listen unix:%[2]s/socket", address, u.runtimeDirectory())
	}
	// The service would wait for such an address, as it must during a boot.
	listener, err := net.Listen(network, rest)
	_, isUnresolved := errors.AsType[*net.DNSError](err)
	if isUnresolved || errors.Is(err, syscall.EADDRNOTAVAIL) {
		return fmt.Errorf("the proxy cannot listen on %s; choose another address with --listen: %w", address, err)
	}
	if err != nil {
		return nil // the proxy can inherit a socket
	}
	return listener.Close()
}

// prepare returns the file to install. installed is the zero value if there is none.
func prepare(path string, installed file, o Options) (file, error) {
	next, err := readFile(path)
	if err != nil {
		return file{}, err
	}
	if installed.text != "" && !next.servesGroupOf(installed) && !o.Force {
		return file{}, errors.New("the installed file of that name belongs to another group. To run both, rename this file, as in proxy-other.conf, " +
			"and choose another address with --listen. To replace the installed file, add --force")
	}
	// The applications' URLs name the installed addresses.
	listen := o.Listen
	if listen == nil {
		listen = installed.Listen
	}
	if listen != nil {
		next, err = parseFile(path, next.listeningOn(listen))
	}
	if err != nil {
		return file{}, err
	}
	return next, next.CheckFiles()
}

func accepts(address string) bool {
	network, address := endpoint(address)
	conn, err := net.DialTimeout(network, address, time.Second)
	if err != nil {
		return false
	}
	conn.Close()
	return true
}

// write lets only root and the service read the file. With its certificate, an application could bypass the proxy.
func write(path, text string) error {
	group, err := user.LookupGroup(account)
	if err != nil {
		return fmt.Errorf("%w; install the gosentinel package, or run systemd-sysusers after make install", err)
	}
	gid, _ := strconv.Atoi(group.Gid) // it is a number on every supported system
	dir := filepath.Dir(path)
	err = os.Mkdir(dir, 0o755)
	if err == nil {
		err = os.Chmod(dir, 0o755) // whatever the umask, the service must reach the file
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	err = bootstrap.WriteFiles(root, ".", nil, hostplan.Files{filepath.Base(path): []byte(text)})
	if err != nil {
		return err
	}
	return errors.Join(os.Chown(path, 0, gid), os.Chmod(path, 0o640))
}
