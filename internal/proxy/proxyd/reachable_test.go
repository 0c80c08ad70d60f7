package proxyd

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: P-10.
func TestNameWithSeveralAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const unresponsive, first, second = "[fd00::1]:1", "10.0.0.1:1", "10.0.0.2:1"
		var mu sync.Mutex
		listening, dials := map[string]bool{second: true}, 0
		r := newResolver(nil, slog.New(slog.DiscardHandler))
		r.lookUp = func(context.Context, string, string) (ips []netip.Addr, err error) {
			for _, addr := range []string{unresponsive, first, second} {
				ips = append(ips, netip.MustParseAddrPort(addr).Addr())
			}
			return ips, nil
		}
		r.dial = func(ctx context.Context, _, addr string) (net.Conn, error) {
			if addr == unresponsive {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			mu.Lock()
			defer mu.Unlock()
			dials++
			if !listening[addr] {
				return nil, errors.New("connection refused")
			}
			conn, _ := net.Pipe()
			return conn, nil
		}
		resolve := func() string { return r.resolve(t.Context(), "db:1", "").String() }
		// afterFailure returns the address after connections have failed, with these listeners.
		afterFailure := func(now map[string]bool) string {
			time.Sleep(resolveHurry)
			listening = now
			r.hurry(t.Context())
			r.record(<-r.results)
			return resolve()
		}

		began := time.Now()
		resolve()
		r.record(<-r.results)
		require.Equal(t, second, resolve())
		require.Equal(t, probeDelay, time.Since(began))

		time.Sleep(resolvePeriod)
		dials = 0
		resolve()
		r.record(<-r.results)
		require.Zero(t, dials, "a periodic lookup opens no connection")

		require.Equal(t, second, afterFailure(map[string]bool{first: true, second: true}))
		require.Equal(t, second, afterFailure(nil), "the address of a server that is down stays")
		require.Equal(t, first, afterFailure(map[string]bool{first: true}))
	})
}
