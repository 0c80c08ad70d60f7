package transfer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"gosentinel/internal/survey"
	"gosentinel/internal/sys/safefile"
	"gosentinel/internal/wire/reply"
)

// localServer is a server of the group that shares this command's network and files.
type localServer struct {
	*server
	config   reply.Fields
	uid, gid int // of its data directory
}

// findLocal prefers the first server. In a group that is the master, which then need not move.
func findLocal(ctx context.Context, servers []*server) (*localServer, error) {
	// Containers can share a socket without sharing a network, so an IP is the better evidence.
	byIP := slices.ContainsFunc(servers, (*server).hasLocalIP)
	for _, s := range servers {
		config, err := s.settings(ctx)
		if err != nil {
			return nil, err
		}
		isLocal := s.hasLocalIP() || (!byIP && s.ownsSocket(ctx, config["unixsocket"]))
		if !isLocal {
			continue
		}
		dir, err := os.Stat(config["dir"])
		if err != nil {
			return nil, fmt.Errorf("cannot use the data directory of %s; run this command as root or as the server's user: %w", s.address, err)
		}
		owner := dir.Sys().(*syscall.Stat_t)
		return &localServer{s, config, int(owner.Uid), int(owner.Gid)}, nil
	}
	return nil, errors.New("run this command on the host, or in the container, of one of the group's servers")
}

// hasLocalIP reads the interfaces. With ip_nonlocal_bind, a host can bind any address.
func (s *server) hasLocalIP() bool {
	host, _, _ := net.SplitHostPort(s.address)
	addresses, _ := net.LookupIP(host) // a name that does not resolve is not this host's
	own, _ := net.InterfaceAddrs()
	return slices.ContainsFunc(addresses, func(ip net.IP) bool {
		return ip.IsLoopback() || slices.ContainsFunc(own, func(a net.Addr) bool {
			network, isIP := a.(*net.IPNet)
			return isIP && network.IP.Equal(ip)
		})
	})
}

// ownsSocket finds the server in a pod, which announces the address of a Service.
func (s *server) ownsSocket(ctx context.Context, path string) bool {
	// Another user could create a socket in /tmp, and would receive the password.
	owner, exists := safefile.OwnerOf(path)
	if !filepath.IsAbs(path) || !exists || int(owner) != os.Geteuid() {
		return false
	}
	local := newServer(path, survey.Options{User: s.login.User, Password: s.login.Password})
	defer local.client.Close()
	err := local.refresh(ctx)
	return err == nil && local.info["run_id"] == s.info["run_id"]
}

// hand gives a file that root has created to the server's user.
func (l *localServer) hand(path string) error {
	if os.Geteuid() != 0 {
		return nil
	}
	return os.Lchown(path, l.uid, l.gid)
}

// moveMasterTo makes a coordinated switchover, unless that server is the master.
func (g *Group) moveMasterTo(ctx context.Context, address string) error {
	host, port, _ := net.SplitHostPort(address)
	deadline := time.Now().Add(stallLimit)
	for g.master().address != address {
		g.Progress("moving the master to " + address)
		_, refusal := g.askSentinel(ctx, "FAILOVER", "COORDINATED", "TO", host, port)
		if time.Now().After(deadline) {
			return errors.Join(fmt.Errorf("cannot move the master to this host; run the command on that of %s", g.master().address), refusal)
		}
		err := sleep(ctx, time.Second)
		if err == nil {
			err = g.discover(ctx)
		}
		if err != nil {
			return err
		}
	}
	return g.requireAll(ctx)
}
