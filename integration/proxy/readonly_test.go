package proxy

import (
	"errors"
	"fmt"
	"net"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// The address for who only reads: its clients are at replicas, and stay connected when
// one dies, when all are gone and the master has to do, and when they are back.
//
// Rule: P-60, P-63, P-64, P-65.
func TestReadOnlyAddress(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	c := fixture.Cluster(t, bed, testbed.ClusterOptions{DownAfter: 2 * time.Second, FailoverTimeout: 30 * time.Second})
	addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(bed.Port()))
	d := open(t, bed, c.Sentinels, "--hold", longest, "--read-only-listen", addr)
	text(t, d.client(t), "SET", "key", "value")
	readers := make([]*testbed.Client, 20)
	for k := range readers {
		readers[k] = (&door{d.Process, addr}).client(t)
	}
	master, err := c.Master()
	require.NoError(t, err)
	at := func(where func(roles map[string]int) bool) {
		t.Helper()
		fixture.Until(t, patience, func() error {
			roles := map[string]int{}
			for _, r := range readers {
				v, err := r.Do("ROLE")
				require.NoError(t, err)
				roles[v.Elems[0].Str]++
			}
			if !where(roles) {
				return fmt.Errorf("they are at %v", roles)
			}
			return nil
		})
	}
	atReplicas := func(roles map[string]int) bool { return roles["slave"] == len(readers) }
	refused := func() {
		t.Helper()
		for _, r := range readers {
			_, err := r.Do("SET", "key", "another")
			require.Equal(t, testbed.ReplyError("READONLY You can't write against a read only replica."), err)
		}
	}
	at(atReplicas)
	refused()
	fixture.Until(t, patience, func() error { return all(readers, "value") })

	others := c.Others(master)
	others[0].Kill()
	at(atReplicas)
	others[1].Kill()
	at(func(roles map[string]int) bool { return roles["master"] == len(readers) })
	refused()
	require.NoError(t, all(readers, "value"))
	for _, r := range others {
		require.NoError(t, r.Up())
	}
	at(atReplicas)
	require.Equal(t, "value", text(t, d.client(t), "GET", "key"))
}

// all reports by nil that each of them reads the value.
func all(readers []*testbed.Client, value string) error {
	for _, r := range readers {
		v, err := r.Do("GET", "key")
		if err != nil {
			return err
		}
		if v.Str != value {
			return errors.New("one reads " + strconv.Quote(v.Str))
		}
	}
	return nil
}

// A subscriber that fell back to the master stays there when a replica appears. The replica lags,
// so it would deliver messages a second time.
//
// Rule: P-65.
func TestReadOnlySubscriberStaysOnItsServer(t *testing.T) {
	t.Parallel()
	l := prepare(t)
	master := l.up(t)
	addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(l.bed.Port()))
	d := &door{open(t, l.bed, []*testbed.Sentinel{l.sentinel}, "--hold", longest, "--read-only-listen", addr).Process, addr}
	subscriber, reader := d.client(t), d.client(t)
	text(t, subscriber, "SUBSCRIBE", "news")

	replica, err := l.bed.Redis("replica", testbed.RedisOptions{Master: master})
	require.NoError(t, err)
	fixture.Until(t, patience, func() error { return replica.Follows(master.Addr()) })
	_, err = l.sentinel.Do("SENTINEL", "RESET", "mm") // it would otherwise find the replica with its next INFO
	require.NoError(t, err)
	fixture.Until(t, patience, func() error {
		if v, err := reader.Do("ROLE"); err != nil || v.Elems[0].Str != "slave" {
			return fmt.Errorf("the endpoint does not use the replica: %v", err)
		}
		return nil
	})
	text(t, subscriber, "SUBSCRIBE", "weather") // served only after any move has finished
	v, err := master.Do("PUBSUB", "NUMSUB", "news")
	require.NoError(t, err)
	require.EqualValues(t, 1, v.Elems[1].Int)
}
