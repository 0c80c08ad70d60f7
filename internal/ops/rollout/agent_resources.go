package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"gosentinel/internal/ops/bootstrap"
	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/wire/syntax"
)

// This file checks what the services need from the host: names, ports and the data directory.
//
// Rule: M-63.

const loopback = "127.0.0.1"

func checkNames(ctx context.Context, names []string) error {
	for _, name := range names {
		_, err := net.DefaultResolver.LookupHost(ctx, name)
		if err != nil {
			return fmt.Errorf("cannot resolve %s; every host needs the names of all hosts in DNS or /etc/hosts: %w", name, err)
		}
	}
	return nil
}

func checkPorts(before, after setup, state hostplan.State) error {
	if len(before.files) == 0 {
		before = after // services that run without their files probably have these ports
	}
	return cmp.Or(
		checkListeners("the server", after.serverListeners(), before.serverListeners(), state.ServerRuns),
		checkListeners("the Sentinel or its proxy", after.sentinelListeners(), before.sentinelListeners(), state.SentinelRuns))
}

func checkListeners(service string, wanted, present []syntax.Address, runs bool) error {
	for _, address := range wanted {
		tried := address
		if runs && slices.ContainsFunc(present, func(held syntax.Address) bool { return held.Port == address.Port }) {
			tried.Port = 0 // the service itself has the port, so only the IP can be wrong
		}
		listener, err := net.Listen("tcp", tried.String())
		switch {
		case errors.Is(err, syscall.EADDRINUSE):
			return fmt.Errorf("%s needs port %d, which another service uses; stop and disable that service, or choose other ports with init", service, address.Port)
		case errors.Is(err, syscall.EADDRNOTAVAIL):
			return fmt.Errorf("%s cannot listen on %s, because no interface of the host has that address", service, address.Host)
		case err != nil:
			return fmt.Errorf("%s cannot listen on %s: %w", service, address, err)
		}
		listener.Close()
	}
	return nil
}

// bound returns the addresses of a bind directive, except the optional ones.
func bound(bind []string, ports ...int) (addresses []syntax.Address) {
	for _, host := range bind {
		for _, port := range ports {
			if port != 0 && !strings.HasPrefix(host, "-") {
				addresses = append(addresses, syntax.Address{Host: strings.TrimSuffix(host, "*"), Port: port})
			}
		}
	}
	return addresses
}

// tcpAddresses leaves out Unix sockets, inherited sockets and "no".
func tcpAddresses(words ...string) (addresses []syntax.Address) {
	for _, word := range syntax.List(words...) {
		address, err := syntax.ListenAddress(word)
		if err == nil && address.Host != "fd" {
			addresses = append(addresses, address)
		}
	}
	return addresses
}

func (s setup) serverListeners() []syntax.Address {
	if s.server == nil {
		return nil
	}
	port, _ := strconv.Atoi(cmp.Or(s.server.Value("port"), "6379")) // the trial server has validated both
	tlsPort, _ := strconv.Atoi(s.server.Value("tls-port"))
	bind := strings.Fields(cmp.Or(strings.Join(s.server.Values("bind"), " "), "*"))
	return append(bound(bind, port, tlsPort), tcpAddresses(s.files.Option("supervisor.conf", "http "))...)
}

func (s setup) sentinelListeners() []syntax.Address {
	settings := &s.sentinel.Settings
	addresses := bound(settings.Bind, settings.Port, settings.TLS.Port)
	for _, http := range s.sentinel.State.HTTP {
		if !http.Optional {
			addresses = append(addresses, bound([]string{cmp.Or(http.Host, loopback)}, http.Port)...)
		}
	}
	for _, line := range s.sentinel.Proxies {
		if len(line.Words) > 2 && (strings.HasSuffix(line.Words[1], "listen") || line.Words[1] == "http") {
			addresses = append(addresses, tcpAddresses(line.Words[2:]...)...)
		}
	}
	return addresses
}

// checkDataDir creates no directory, because a missing one is often a typo or a disk that is not mounted.
func (h *agent) checkDataDir(before, after setup) error {
	dir := after.storage().Dir
	own := filepath.Join(bootstrap.DataRoot, h.Group)
	if after.server == nil || dir == before.storage().Dir || dir == own {
		return nil
	}
	isBelow := func(parent string) bool { return strings.HasPrefix(dir+"/", parent+"/") }
	switch {
	case !filepath.IsAbs(dir):
		return errors.New("server.conf: dir must be an absolute path")
	case isBelow("/tmp") || isBelow("/var/tmp"):
		return fmt.Errorf("server.conf: dir %s is a temporary directory, which systemd erases when the service stops", dir)
	case (isBelow(bootstrap.DataRoot) && !isBelow(own)) || h.isGrantedElsewhere(after.dataAccess()):
		return fmt.Errorf("server.conf: dir %s belongs to another group", dir)
	}
	access := exec.Command("test", "-d", dir, "-a", "-w", dir)
	access.SysProcAttr = &syscall.SysProcAttr{Credential: &h.owner}
	err := access.Run()
	if err != nil {
		return fmt.Errorf("server.conf: the user %s cannot write to dir %s; mount its disk, and run on the host: sudo install -d -m 700 -o %[1]s -g %[1]s %[3]s",
			serviceUser, dir, syntax.ShellWord(dir))
	}
	return nil
}

// isGrantedElsewhere reports whether the server of another group has the same drop-in.
func (h *agent) isGrantedElsewhere(access string) bool {
	paths, _ := filepath.Glob(filepath.Join(unitDir, "*", dataDropIn)) // the pattern is valid
	return slices.ContainsFunc(paths, func(path string) bool {
		text, _ := os.ReadFile(path)
		return string(text) == access && !strings.Contains(path, h.serverUnit())
	})
}
