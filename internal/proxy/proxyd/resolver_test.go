package proxyd

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: P-10.
func TestMappedAddresses(t *testing.T) {
	r := newResolver(map[string]string{"10.0.0.1:6379": "127.0.0.1:7001", "10.0.0.2": "127.0.0.2", "redis-0": "::1"}, nil)
	for announced, want := range map[string]string{
		"10.0.0.1:6379": "127.0.0.1:7001", "10.0.0.1:6380": "10.0.0.1:6380", "10.0.0.2:1": "127.0.0.2:1", "redis-0:6379": "[::1]:6379", "[fe80::1]:6379": "[fe80::1]:6379",
	} {
		require.Equal(t, want, r.resolve(t.Context(), announced, "").String())
		require.Equal(t, want != announced, r.indirect(announced), announced)
	}
	require.True(t, r.indirect("redis-1:6379"))
	require.False(t, r.resolve(t.Context(), "", "").IsValid())
	require.False(t, r.resolve(t.Context(), ":0", "").IsValid())
	require.Empty(t, r.entries)
}

// Rule: P-10, P-14.
func TestAddressesAreCachedPerUse(t *testing.T) {
	var log strings.Builder
	r := newResolver(nil, slog.New(slog.NewTextHandler(&log, nil)))
	answers := make(chan string)
	r.lookUp = func(ctx context.Context, _, _ string) (ips []netip.Addr, err error) {
		select {
		case answer := <-answers:
			for ip := range strings.FieldsSeq(answer) {
				ips = append(ips, netip.MustParseAddr(ip))
			}
		case <-ctx.Done():
		}
		if ips == nil {
			err = errors.New("no such host")
		}
		return ips, err
	}
	resolve := func(use string) netip.AddrPort {
		defer r.prune()
		return r.resolve(t.Context(), "db:1", use)
	}
	// complete lets a period pass and completes the next lookup.
	complete := func(use, answer string) lookupResult {
		r.entries[hostUse{"db", use}].startedAt = time.Now().Add(-resolvePeriod)
		resolve(use)
		answers <- answer
		return <-r.results
	}
	require.False(t, resolve("epoch 1").IsValid())
	for _, step := range [][2]string{
		{"127.0.0.1", "127.0.0.1:1"},
		{"127.0.0.2 127.0.0.1", "127.0.0.1:1"}, // rotated records
		{"", "127.0.0.1:1"},                    // a DNS outage while the route stays
		{"127.0.0.2", "127.0.0.2:1"},
	} {
		r.record(complete("epoch 1", step[0]))
		require.Equal(t, step[1], resolve("epoch 1").String())
	}

	late := complete("epoch 1", "127.0.0.2")
	require.False(t, resolve("epoch 2").IsValid())
	r.record(late)
	require.False(t, resolve("epoch 2").IsValid(), "the lookup began before the route changed")
	r.record(complete("epoch 2", ""))
	require.False(t, resolve("epoch 2").IsValid())
	require.Contains(t, log.String(), "cannot resolve server name db; requests for it wait")
	r.record(complete("epoch 2", "127.0.0.3"))
	require.Equal(t, "127.0.0.3:1", resolve("epoch 2").String())
	require.Len(t, r.entries, 1)
}
