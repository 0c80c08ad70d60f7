package synchronous

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// load is clients that append unique numbers to their own lists. Client k pipelines k+1 writes,
// each followed by a read.
type load struct {
	writers testbed.Writers
}

const loadClients = 4

func startLoad(t *testing.T, p *proxy) *load {
	t.Helper()
	l := &load{}
	for k := range loadClients {
		key := "list" + strconv.Itoa(k)
		l.writers = append(l.writers, testbed.StartWriter(testbed.WriterOptions{
			Key:       key,
			Connect:   testbed.Connector(p.addr, patience),
			FixedRate: true,
			Batch:     k + 1,
			Write:     func(c *testbed.Client, first int) (int, error) { return writeAndRead(c, key, first, k+1) },
		}))
	}
	t.Cleanup(l.writers.Stop)
	l.awaitProgress(t)
	return l
}

func writeAndRead(c *testbed.Client, key string, first, depth int) (acknowledged int, err error) {
	for k := range depth {
		err = errors.Join(c.Send("RPUSH", key, strconv.Itoa(first+k)), c.Send("LINDEX", key, "-1"))
		if err != nil {
			return 0, err
		}
	}
	for k := range depth {
		_, err = c.Receive()
		if err != nil {
			return k, err
		}
		v, err := c.Receive()
		if err != nil || v.Str != strconv.Itoa(first+k) {
			return k + 1, fmt.Errorf("read %q after writing %d: %v", v.Str, first+k, err)
		}
	}
	return depth, nil
}

// awaitProgress waits until each client has had at least ten further pipelines acknowledged.
func (l *load) awaitProgress(t *testing.T) {
	t.Helper()
	require.NoError(t, l.writers.AwaitProgress(10*loadClients, patience))
}

// finish stops the clients and checks that each acknowledged write is stored exactly once.
// It returns the errors that the clients got.
func (l *load) finish(t *testing.T) (failures []error) {
	t.Helper()
	l.writers.Stop()
	c, err := l.writers[0].Connect()
	require.NoError(t, err)
	defer c.Close()
	lost, err := l.writers.Lost(c)
	require.NoError(t, err)
	require.Empty(t, lost, "acknowledged writes lost")
	for _, a := range l.writers.Failures() {
		failures = append(failures, a.Err)
	}
	return failures
}

// Rule: SY-23.
func TestBulkWriterWaitsForTheReplica(t *testing.T) {
	t.Parallel()
	g := pair(t, fixture.Bed(t))
	master, p := g.Redis[0], g.proxy(t)
	p.awaitWritable(t)
	const keys, size = 1000, 16000
	var commands [][]string
	for n := range keys {
		commands = append(commands, []string{"SET", fmt.Sprint("bulk", n), strings.Repeat("x", size)})
	}
	bulk, sent := p.exchange(t), make(chan error, 1)
	resume := pause(t, g.Redis[1])
	go func() {
		c := testbed.NewClient(bulk)
		c.Timeout = patience
		sent <- c.SendAll(commands)
	}()
	awaitBarriers(t, master)
	require.Less(t, do(t, master, "DBSIZE").Int*size, int64(1<<20), "unconfirmed bytes")
	resume()
	bulk.expect(strings.Repeat("+OK\r\n", keys))
	require.NoError(t, <-sent)
}
