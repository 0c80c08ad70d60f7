package availability

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/site"
	"gosentinel/internal/rules/membership"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
)

// launchPeer runs a generated group's servers without the supervisor, under the Bed's own Sentinel.
// They keep their TLS, persistence and users, and get the buffers that the supervisor would set.
func launchPeer(t testing.TB, s *site.Site) {
	host, port, _ := net.SplitHostPort(s.Hosts[0].ServerAddr)
	buffers := membership.BuffersFor(0)
	for k, h := range s.Hosts {
		config := h.Read("server.conf")
		for _, user := range []string{"admin", "app", "replica", "sentinel"} {
			config = strings.Replace(config, "user "+user+" on", "user "+user+" on >"+h.Password(user), 1)
		}
		h.Write("server.conf", config)
		h.Append("server.conf", "masterauth "+h.Password("replica"), fmt.Sprint("repl-backlog-size ", buffers.Backlog),
			fmt.Sprintf("client-output-buffer-limit replica %d 0 0", buffers.ReplicaOutput))
		if k > 0 {
			h.Append("server.conf", "replicaof "+host+" "+port)
		}
		var lines []string
		for _, line := range strings.Split(h.Read("sentinel.conf"), "\n") {
			if !strings.HasPrefix(line, "user ") && !strings.Contains(line, "state-config-file") && !strings.Contains(line, "-user ") {
				lines = append(lines, line)
			}
		}
		h.Write("sentinel.conf", "")
		h.Append("sentinel.conf", lines...)
		h.Append("sentinel.conf", "sentinel auth-user "+site.Name+" admin", "sentinel auth-pass "+site.Name+" "+h.Password("admin"), "protected-mode no")
		var err error
		h.Server, err = s.Bed.Program(fmt.Sprint("server", k), h.Argv(s.Bed.Programs.Redis, h.Path("server.conf"))...)
		require.NoError(t, err)
		h.Sentinel, err = s.Bed.Program(fmt.Sprint("sentinel", k), h.Argv(s.Bed.Programs.Original, h.Path("sentinel.conf"))...)
		require.NoError(t, err)
	}
}

// peerTimeout is how long a direct client waits for a reply before it looks the master up again.
const peerTimeout = 2 * time.Second

// connectToPeer does what a Sentinel client library does that queries the Sentinel of one host first.
func connectToPeer(s *site.Site, first *site.Host) (*testbed.Client, error) {
	v, err := first.Do(first.SentinelAddr, "", "SENTINEL", "GET-MASTER-ADDR-BY-NAME", site.Name)
	for _, h := range s.Hosts {
		if err == nil && h.ServerAddr == strings.Join(testbed.Texts(v), ":") {
			return h.Dial(h.ServerAddr, "app", peerTimeout)
		}
	}
	return nil, errors.Join(err, errors.New("no master"))
}

// awaitPeerSentinels waits until each Sentinel knows its peers and the replicas, and no failover is in progress.
func awaitPeerSentinels(s *site.Site) {
	for _, h := range s.Hosts {
		s.Await(func() error {
			master, masterErr := h.Do(h.SentinelAddr, "", "SENTINEL", "MASTER", site.Name)
			replicas, err := h.Do(h.SentinelAddr, "", "SENTINEL", "REPLICAS", site.Name)
			fields := reply.FieldsOf(master)
			ready := fields["flags"] == "master" && fields["num-other-sentinels"] == "2" && len(replicas.Elems) == 2
			for _, replica := range replicas.Elems {
				ready = ready && reply.FieldsOf(replica)["flags"] == "slave"
			}
			if !ready {
				return errors.Join(masterErr, err, fmt.Errorf("%s is not ready: %v", h.Sentinel.Name, fields))
			}
			return nil
		})
	}
}
