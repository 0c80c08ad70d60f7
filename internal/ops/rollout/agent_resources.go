package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/wire/syntax"
)

// This file checks what the services need from the host: names, addresses and ports.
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
	err := cmp.Or(checkBind("the server", before.serverBind(), after.serverBind()), checkBind("the Sentinel", before.sentinel.Settings.Bind, after.sentinel.Settings.Bind))
	if err != nil {
		return err
	}
	if len(before.files) == 0 {
		before = after // services that run without their files probably have these ports
	}
	return cmp.Or(
		checkListeners("the server", after.serverListeners(), before.serverListeners(), state.ServerRuns),
		checkListeners("the Sentinel or its proxy", after.sentinelListeners(), before.sentinelListeners(), state.SentinelRuns))
}

// checkBind requires one address that the host has. With ip_nonlocal_bind, any address can be bound,
// which is right for a virtual IP, but the other hosts cannot rely on such an address alone.
func checkBind(service string, present, wanted []string) error {
	own, err := net.InterfaceAddrs()
	if err != nil || len(wanted) == 0 || slices.Equal(present, wanted) {
		return nil
	}
	for _, word := range wanted {
		ip := net.ParseIP(strings.TrimPrefix(word, "-")) // nil for a wildcard or a name
		isOwn := slices.ContainsFunc(own, func(address net.Addr) bool { return strings.HasPrefix(address.String(), ip.String()+"/") })
		if isOwn || ip == nil || ip.IsUnspecified() || ip.IsLoopback() {
			return nil
		}
	}
	return foreignAddress(service, wanted[0])
}

func foreignAddress(service, ip string) error {
	return fmt.Errorf("%s cannot listen on %s, because no interface of the host has that address", service, ip)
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
			return fmt.Errorf("%s needs port %d, which another service uses; stop and disable that service, or choose other ports with init --port-offset", service, address.Port)
		case errors.Is(err, syscall.EADDRNOTAVAIL):
			return foreignAddress(service, address.Host)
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

func (s setup) serverBind() []string {
	if s.server == nil {
		return nil
	}
	return strings.Fields(cmp.Or(strings.Join(s.server.Values("bind"), " "), "*"))
}

func (s setup) serverListeners() (addresses []syntax.Address) {
	for _, server := range s.servers {
		ports := []int{server.port("port"), server.port("tls-port"), server.busPort()}
		addresses = slices.Concat(addresses, bound(s.serverBind(), ports...), tcpAddresses(server.Probe))
	}
	return addresses
}

// port returns the value of a setting, or 0 if the server has no such port.
func (s server) port(setting string) int {
	const defaultPort = 6379
	if setting == "port" && s.Value(setting) == "" {
		return defaultPort
	}
	port, _ := strconv.Atoi(s.Value(setting)) // the trial server validates it
	return port
}

func (s server) hasClusterTLS() bool { return strings.EqualFold(s.Value("tls-cluster"), "yes") }

// nodePort returns the port under which the cluster knows a node.
func (s server) nodePort() int {
	if s.hasClusterTLS() {
		return s.port("tls-port")
	}
	return s.port("port")
}

// busPort returns 0 for the server of a group.
func (s server) busPort() int {
	if s.Shard == "" {
		return 0
	}
	return cmp.Or(s.port("cluster-port"), s.nodePort()+cluster.BusAbove)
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
