package chaos

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/testbed"
)

// losePopReply lets the master execute a blocking pop whose reply never reaches the proxy, and then
// replaces that master. The proxy's connection ends with a reset, as after a long partition.
//
// The random faults almost never do this: a partition ends before TCP gives up, so the reply still arrives.
func (g *group) losePopReply() {
	master, proxy := g.awaitMaster(), g.proxies[0]
	g.step("lost reply to a pop", master)
	blocked := &operation{action: pop, outcome: unknown}
	first := &operation{action: write, adds: 1, proxy: 1, outcome: unknown}
	second := &operation{action: write, adds: 2, proxy: 1, outcome: unknown}
	g.clients.addKey(blocked, first, second)

	worker, err := testbed.Dial(proxy.addr, "")
	require.NoError(g.t, err)
	defer worker.Close()
	worker.Timeout = patience
	require.NoError(g.t, worker.Send("BZPOPMIN", blocked.key, "0"))
	var connection string
	g.await("the pop to block", func() (err error) {
		connection, err = master.longestBlockedClient()
		return err
	})

	heal := g.drop([]*node{master}, []*node{proxy})
	g.await("the partition", func() error { return master.host.CheckCut(proxy.host) })
	for _, o := range []*operation{first, second} {
		g.await("a write through the other proxy", func() error { return g.clients.runUnlessRefused(o) })
	}
	g.forgetConnection(master, connection)
	heal()
	restart := g.killServer(master, false)
	g.clients.finish(blocked, blocked.receive(worker))
	g.repair(restart)
}

// addKey starts the history of a key to which the other clients do not write.
func (w *workload) addKey(history ...*operation) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, o := range history {
		o.key, o.call = keyName(len(w.keys)), time.Now()
	}
	w.keys = append(w.keys, history, nil)
}

// runUnlessRefused sends a write. It returns an error if the write was not executed and may be repeated.
func (w *workload) runUnlessRefused(o *operation) error {
	c, err := testbed.Dial(w.proxies[o.proxy], "")
	if err != nil {
		return err
	}
	defer c.Close()
	o.outcome = unknown
	w.finish(o, errors.Join(c.Send(o.commands()[0]...), o.receive(c)))
	if o.outcome == refused {
		return errors.New(o.detail)
	}
	return nil
}

// longestBlockedClient returns the address of the client that has waited in BZPOPMIN for two seconds.
// The other clients' pops time out after 0.2 s.
func (n *node) longestBlockedClient() (address string, err error) {
	v, err := testbed.Do(n.addr, "", "CLIENT", "LIST")
	if err != nil {
		return "", err
	}
	match := blockedClient.FindStringSubmatch(v.Str)
	if match == nil {
		return "", errors.New("no client has been blocked for two seconds")
	}
	return match[1], nil
}

var blockedClient = regexp.MustCompile(` addr=(\S+) .* idle=([2-9]|\d\d+) flags=b .* cmd=bzpopmin`)

// forgetConnection closes a client's connection, and waits until the server's kernel has stopped
// retransmitting its last data.
func (g *group) forgetConnection(server *node, client string) {
	var err error
	require.NoError(g.t, server.host.Within(func() { err = os.WriteFile("/proc/sys/net/ipv4/tcp_orphan_retries", []byte("1"), 0) }))
	require.NoError(g.t, err)
	_, err = testbed.Do(server.addr, "", "CLIENT", "KILL", client)
	require.NoError(g.t, err)
	g.await("the kernel to drop the connection", func() error {
		argv := append(server.host.Wrapper(), "ss", "--no-header", "--tcp", "--all", "dst", client)
		sockets, err := exec.Command(argv[0], argv[1:]...).Output()
		if err == nil && len(sockets) > 0 {
			return fmt.Errorf("it remains: %s", strings.TrimSpace(string(sockets)))
		}
		return err
	})
}
