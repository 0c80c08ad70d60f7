package proxy

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// lone is one server and one Sentinel of it, which are not started yet.
type lone struct {
	bed      *testbed.Bed
	port     int
	sentinel *testbed.Sentinel
}

func prepare(t *testing.T) *lone {
	t.Helper()
	bed := fixture.Bed(t)
	l := &lone{bed: bed, port: bed.Port()}
	var err error
	l.sentinel, err = bed.PrepareSentinel("sentinel", testbed.SentinelOptions{Lines: []string{
		"sentinel monitor mm 127.0.0.1 " + strconv.Itoa(l.port) + " 1",
	}})
	require.NoError(t, err)
	return l
}

// up starts both, the Sentinel first.
func (l *lone) up(t *testing.T) *testbed.Redis {
	t.Helper()
	require.NoError(t, l.sentinel.Up())
	r, err := l.bed.Redis("redis", testbed.RedisOptions{Port: l.port})
	require.NoError(t, err)
	return r
}

// A proxy that is there before any Sentinel and any master: what clients ask for waits,
// and is done in their order as soon as it can be. What a client has asked for that has
// given up meanwhile is not done.
//
// Rule: P-9, P-54.
func TestNothingIsThereYet(t *testing.T) {
	t.Parallel()
	l := prepare(t)
	d := open(t, l.bed, []*testbed.Sentinel{l.sentinel}, "--hold", longest)
	gone, reader, writer := d.client(t), d.client(t), d.client(t)
	require.NoError(t, gone.Send("SET", "given-up", "1"))
	require.NoError(t, gone.Close())
	require.NoError(t, reader.Send("PING"))
	require.NoError(t, writer.Send("SET", "key", "value"))
	require.NoError(t, writer.Send("APPEND", "key", " and more"))

	r := l.up(t)
	for _, c := range []*testbed.Client{reader, writer, writer} {
		_, err := c.Receive()
		require.NoError(t, err)
	}
	v, err := r.Do("GET", "key")
	require.NoError(t, err)
	require.Equal(t, "value and more", v.Str)
	v, err = r.Do("EXISTS", "given-up")
	require.NoError(t, err)
	require.Zero(t, v.Int, "the expired request is not executed")
}

// A request that has waited too long gets an error that says it was not executed, with a prefix that
// client libraries retry: LOADING if no master is known, and READONLY if one is known but no Sentinel
// grants a lease. Reads need no lease. The connection stays open.
//
// Rule: P-36, P-39, P-54.
func TestRefusedWhenTheHoldIsOver(t *testing.T) {
	t.Parallel()
	l := prepare(t)
	d := open(t, l.bed, []*testbed.Sentinel{l.sentinel}, "--hold", "300")
	c := d.client(t)
	for _, args := range [][]string{{"SET", "key", "0"}, {"GET", "key"}} {
		_, err := c.Do(args...)
		require.Equal(t, testbed.ReplyError("LOADING gosentinel: no master available for 'mm'; command not executed"), err, "%q", args)
	}

	r := l.up(t)
	// A write that is in flight when the lease ends closes its connection (P-46), so the writes
	// that wait for the lease to begin or end use connections of their own.
	set := func(key, value string) error {
		other, err := d.dial()
		require.NoError(t, err)
		defer other.Close()
		_, err = other.Do("SET", key, value)
		return err
	}
	fixture.Until(t, patience, func() error { return set("key", "1") })
	l.sentinel.Kill()
	noLease := testbed.ReplyError("READONLY gosentinel: no write lease for 'mm'; command not executed")
	fixture.Until(t, patience, func() error {
		if err := set("probe", "1"); !errors.Is(err, noLease) {
			return fmt.Errorf("a write without a Sentinel returned %v", err)
		}
		return nil
	})
	_, refused := c.Do("SET", "key", "2")
	require.Equal(t, noLease, refused)
	fixture.Until(t, patience, func() error { return all([]*testbed.Client{c}, "1") })
	v, err := r.Do("GET", "key")
	require.NoError(t, err)
	require.Equal(t, "1", v.Str)

	require.NoError(t, l.sentinel.Up())
	fixture.Until(t, patience, func() error { return set("key", "again") })
}

// Settings that make no sense end the process at once, and all that is wrong with them is
// told together, with its place.
//
// Rule: P-5, P-6.
func TestWrongSettingsAreToldAtOnce(t *testing.T) {
	t.Parallel()
	bed := fixture.BedOf(t, fixture.Programs)
	file := filepath.Join(bed.Dir, "proxy.conf")
	require.NoError(t, os.WriteFile(file, []byte("listen nowhere\n# a comment\nfrobnicate 1\nmaster \"mm\nsentinel 127.0.0.1 26379\n"), 0o644))
	taken := "127.0.0.1:" + strconv.Itoa(bed.Port())
	openAt(t, bed, taken, "mm", nil, "127.0.0.1:1")
	for _, tc := range []struct {
		name string
		args []string
		told []string
	}{
		{"nothing is set", nil, []string{"missing required option: listen", "missing required option: master", "missing required option: sentinel"}},
		{"options", []string{"--listen", "nowhere", "--hold", "-5", "--frobnicate", "1", "--sentinel", "here:263790", "--master", "a", "b"},
			[]string{`listen: invalid address "nowhere"`, "hold: expected a duration from 0 to 60000", "frobnicate: unknown option", `sentinel: invalid address "here:263790"`, "master: wrong number of values"}},
		{"a file", []string{file, "--lease", "5"},
			[]string{file + ":1: listen: ", file + ":3: frobnicate: ", file + ":4: unbalanced quotes", "lease: expected a duration from 100 to 1000"}},
		{"an address in use", []string{"--listen", taken, "--master", "mm", "--sentinel", "127.0.0.1:1"}, []string{taken + ": bind: address already in use"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			ctx, end := context.WithTimeout(t.Context(), patience)
			defer end()
			out, err := exec.CommandContext(ctx, fixture.Programs.Ours, append([]string{"proxy"}, tc.args...)...).CombinedOutput()
			require.NoError(t, ctx.Err(), "it goes on")
			exit, ok := errors.AsType[*exec.ExitError](err)
			require.True(t, ok, "%v: %s", err, out)
			require.Positive(t, exit.ExitCode())
			for _, told := range tc.told {
				require.Equal(t, 1, strings.Count(string(out), told), "%q in:\n%s", told, out)
			}
		})
	}
}
