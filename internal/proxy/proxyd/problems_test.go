package proxyd

import (
	"io"
	"log/slog"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/sys/tlsdiag"
	"gosentinel/internal/wire/resp"
)

// Rule: P-9.
func TestEachProblemIsLoggedOncePerChange(t *testing.T) {
	var out strings.Builder
	log, p := slog.New(slog.NewTextHandler(&out, nil)), problems{}
	down := func(err error) func() { return func() { p.unreachable(log, "s:1", err) } }
	reply := func(v resp.Value, questions ...question) func() {
		return func() {
			for _, what := range questions {
				p.replied(log, "s:1", "mm", problemKey{request: true, what: what}, v)
			}
		}
	}
	for i, step := range []struct {
		happen func()
		want   string
	}{
		{reply(resp.OK, askHello), ""},
		{down(syscall.ECONNREFUSED), "connection refused"},
		{down(os.ErrDeadlineExceeded), "timeout"},
		{down(syscall.EHOSTUNREACH), ""},
		{down(os.ErrDeadlineExceeded), ""},
		{down(tlsdiag.ServerTLS.Wrap(io.EOF)), "TLS mismatch"},
		{down(io.EOF), ""},
		{reply(resp.Err("WRONGPASS invalid"), askHello), "authentication"},
		{reply(resp.Err("NOAUTH required"), askKind, askRunID), ""},
		{reply(resp.OK, askHello, askKind), "usable again"},
		{reply(resp.Err("NOPERM sentinel|lease"), askLease), "permission denied"},
		{reply(resp.OK, askMaster), ""},
		{reply(resp.Err("ERR No such master with that name"), askMaster, askSentinels), "does not monitor mm"},
		{down(syscall.ECONNREFUSED), "connection refused"},
	} {
		out.Reset()
		step.happen()
		step.happen()
		require.Contains(t, out.String(), step.want, i)
		require.Equal(t, min(1, len(step.want)), strings.Count(out.String(), "\n"), "step %d: %s", i, &out)
	}
}
