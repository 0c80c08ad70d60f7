package proxy

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
)

// A master that is restarted while writes are held: the clients see nothing of it, not
// even one that had begun a transaction before, which could not end in time.
//
// Rule: P-56, P-110.
func TestHoldByHand(t *testing.T) {
	t.Parallel()
	l := prepare(t)
	r := l.up(t)
	_, err := l.sentinel.Do("SENTINEL", "SET", "mm", "down-after-milliseconds", "600000")
	require.NoError(t, err)
	path := filepath.Join(l.bed.Dir, "control")
	d := open(t, l.bed, []*testbed.Sentinel{l.sentinel}, "--hold", longest, "--control", "unix:"+path)
	writer, watcher := d.client(t), d.client(t)
	text(t, writer, "SET", "key", "1")
	text(t, watcher, "WATCH", "key")

	control, err := testbed.Dial("unix:"+path, "")
	require.NoError(t, err)
	defer control.Close()
	control.Timeout = patience
	v, err := control.Do("STATUS")
	require.NoError(t, err)
	status := reply.FieldsOf(v)
	require.Equal(t, "writes", status["state"])
	require.Equal(t, r.Addr(), status["master"])
	require.Equal(t, "2", status["clients"])
	for _, wrong := range [][]string{{"HOLD"}, {"HOLD", "0"}, {"HOLD", "60001"}, {"HOLD", "x"}, {"SET", "a", "1"}} {
		_, err := control.Do(wrong...)
		require.Error(t, err, "%q", wrong)
	}

	require.Equal(t, "OK", text(t, control, "HOLD", "60000"))
	require.NoError(t, writer.Send("SET", "key", "2"))
	require.True(t, r.Stop(patience))
	require.NoError(t, r.Up())
	require.NoError(t, control.Send("STATUS"))
	v, err = control.Receive()
	require.NoError(t, err)
	require.Equal(t, "held by hand", reply.FieldsOf(v)["state"])
	exists, err := r.Do("EXISTS", "key")
	require.NoError(t, err)
	require.Zero(t, exists.Int, "it is held")
	require.Equal(t, "OK", text(t, control, "RESUME"))
	_, err = writer.Receive()
	require.NoError(t, err)
	require.Equal(t, "2", text(t, writer, "GET", "key"))
	text(t, watcher, "MULTI")
	text(t, watcher, "SET", "key", "3")
	v, err = watcher.Do("EXEC")
	require.NoError(t, err)
	require.Empty(t, v.Elems, "the key may have changed meanwhile")
	fixture.Until(t, patience, func() error { return has(r, "2") })
}
