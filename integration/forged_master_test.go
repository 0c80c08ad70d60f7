package integration

import (
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// listenAsForger returns a listener's address as a hello has it, and what each connection sends first.
func listenAsForger(t *testing.T) (at string, called <-chan string) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { ln.Close() })
	received := make(chan string, 100)
	go func() {
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			said := make([]byte, 1000)
			n, _ := conn.Read(said) // a connection without data counts too
			conn.Close()
			received <- string(said[:n])
		}
	}()
	return strings.Replace(ln.Addr().String(), ":", ",", 1), received
}

// With default settings, a client that may only publish introduces a Sentinel, and then announces its own listener as the master.
//
// Rule: G-103, I-62.
func TestPublishedHelloDoesNotMoveTheMaster(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	bed := fixture.Bed(t)
	c := fixture.Cluster(t, bed, testbed.ClusterOptions{DownAfter: fixture.ShortDownAfter, Lines: []string{"sentinel auth-pass mm the-password-of-the-data"}})
	trap, called := listenAsForger(t)
	master, sender := must(c.Master()), fmt.Sprintf("127.0.0.1,%d,%s", bed.Port(), strings.Repeat("a", 40))
	must(master.Do("PUBLISH", "__sentinel__:hello", fmt.Sprintf("%s,0,mm,%s,%d,0", sender, master.Host, master.Port)))
	lie := sender + ",50,mm," + trap + ",50"
	holds(t, 3*time.Second, func() error {
		must(master.Do("PUBLISH", "__sentinel__:hello", lie))
		for _, s := range c.Sentinels {
			if err := s.Names("mm", master.Addr()); err != nil {
				return err
			}
		}
		return nil
	})
	fixture.Logged(t, c.Sentinels[0].Process, "only in an unsigned hello that the servers do not confirm")

	// The same hello must not take the place of a real failover either.
	master.Kill()
	for _, r := range c.Others(master) {
		must(r.Do("PUBLISH", "__sentinel__:hello", lie))
	}
	must(c.Agree(master, time.Minute))
	require.Empty(t, called, "a Sentinel has connected to the forger")
}
