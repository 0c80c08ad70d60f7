package rollout

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/survey"
)

// This file finds a cluster bus port that a firewall blocks. CLUSTER NODES does not show that reliably.
//
// Rule: M-103.

// reachTimeout lets TCP repeat a lost SYN once, which it does after a second.
const reachTimeout = 2 * time.Second

// blockedBus describes the first bus port of a running node that another host cannot connect to, or returns "".
func (r *run) blockedBus() string {
	t, err := r.observe()
	if err != nil {
		return "" // the next request reports a lost connection
	}
	for _, m := range r.members {
		var addresses []string
		for _, node := range t.nodes {
			if node.IP != m.name {
				addresses = append(addresses, net.JoinHostPort(node.IP, strconv.Itoa(cluster.Self(node.Table).BusPort())))
			}
		}
		if addresses == nil {
			continue
		}
		failed, _ := m.Reach(addresses) // the next request reports a lost connection
		if len(failed) > 0 {
			return fmt.Sprintf("%s cannot connect to the cluster bus at %s; open the bus ports of all shards between the hosts", m.name, failed[0])
		}
	}
	return ""
}

// joinReasons completes the reason for a wait with the result of blockedBus.
func joinReasons(reason, blocked string) string { return strings.TrimSuffix(reason+". "+blocked, ". ") }

// unreachable connects from the host's own IP, as the nodes do with bind-source-addr.
func unreachable(from string, addresses []string) []string {
	dialer := net.Dialer{Timeout: reachTimeout, LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
	failed := make([]string, len(addresses))
	var attempts sync.WaitGroup
	for k, address := range addresses {
		attempts.Go(func() {
			conn, err := dialer.Dial("tcp", address)
			if err != nil {
				failed[k] = address + " (" + survey.Reason(err) + ")"
				return
			}
			conn.Close()
		})
	}
	attempts.Wait()
	return slices.DeleteFunc(failed, func(text string) bool { return text == "" })
}
