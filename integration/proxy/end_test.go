package proxy

import (
	"errors"
	"io"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
)

// A terminating proxy accepts no new client, closes those without pending replies, and sends the
// others their replies for as long as `drain` lasts. Then it exits successfully.
//
// Rule: P-7.
func TestTerminationDrains(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name, drain string
		answered    bool
	}{
		{"the answer comes in time", "600000", true},
		{"the answer does not come", "500", false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			l := prepare(t)
			r := l.up(t)
			d := open(t, l.bed, []*testbed.Sentinel{l.sentinel}, "--hold", longest, "--drain", tc.drain)
			idle, fresh, blocked := d.client(t), d.client(t), d.client(t)
			text(t, idle, "SET", "key", "value")
			require.NoError(t, blocked.Send("BLPOP", "jobs", "0"))
			fixture.Until(t, patience, func() error { return blocks(r) })

			d.Signal(syscall.SIGTERM)
			for _, c := range []*testbed.Client{idle, fresh} {
				_, err := c.Receive()
				require.ErrorIs(t, err, io.EOF)
			}
			_, err := testbed.DialTimeout(d.addr, "", time.Second)
			require.ErrorIs(t, err, syscall.ECONNREFUSED)
			if tc.answered {
				_, err := r.Do("RPUSH", "jobs", "the last")
				require.NoError(t, err)
				v, err := blocked.Receive()
				require.NoError(t, err)
				require.Equal(t, []string{"jobs", "the last"}, testbed.Texts(v))
			}
			_, err = blocked.Receive()
			require.ErrorIs(t, err, io.EOF)
			require.True(t, d.Wait(patience), "it does not end")
			require.Zero(t, d.ExitCode())
		})
	}
}

// blocks reports by nil that a client waits at the server.
func blocks(r *testbed.Redis) error {
	v, err := r.Do("INFO", "clients")
	if err == nil && reply.InfoFields(v.Str)["blocked_clients"] != "1" {
		err = errors.New("no client is blocked")
	}
	return err
}
