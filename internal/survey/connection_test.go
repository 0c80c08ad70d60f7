package survey

import (
	"context"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/sys/respio"
	"gosentinel/internal/wire/resp"
)

const pipeAddress = "node:1"

// pipeNode replies to each command with the bytes that respond returns. Its tests run in a synctest
// bubble, which also fails if Close leaves a goroutine behind.
type pipeNode struct {
	respond       func(command string) string
	isUnreachable atomic.Bool
	latest        net.Conn
}

func (n *pipeNode) asker(t *testing.T, o Options) *Asker {
	o.Dial = func(ctx context.Context, _, _ string) (net.Conn, error) {
		if n.isUnreachable.Load() {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		near, far := net.Pipe()
		n.latest = far
		go n.serve(far)
		return near, nil
	}
	a := New(o)
	t.Cleanup(a.Close)
	return a
}

func (n *pipeNode) serve(conn net.Conn) {
	for requests := respio.NewReader(conn, resp.Limits{}); ; {
		request, err := requests.Next()
		if err != nil {
			return
		}
		var words []string
		for _, word := range request.Elems {
			words = append(words, word.Str)
		}
		_, _ = io.WriteString(conn, n.respond(strings.Join(words, " ")))
	}
}

// echo replies with the command, and takes as long as a command such as "2s" says.
func echo(command string) string {
	delay, _ := time.ParseDuration(command)
	time.Sleep(delay)
	return "+" + command + "\r\n"
}

func requireEcho(ctx context.Context, t *testing.T, a *Asker, command string) {
	t.Helper()
	got, err := a.Ask(ctx, pipeAddress, command)
	require.NoError(t, err)
	require.Equal(t, command, got)
}

func TestConnectionIsReusedUntilItIsUnusable(t *testing.T) {
	for name, spoil := range map[string]func(*Asker, net.Conn){
		"closed while idle": func(_ *Asker, c net.Conn) { c.Close() },
		"unsolicited reply": func(_ *Asker, c net.Conn) { _, _ = io.WriteString(c, "+stray\r\n") },
		"late reply":        func(a *Asker, _ net.Conn) { _, _ = a.Ask(context.Background(), pipeAddress, "1500ms") },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				node := &pipeNode{respond: echo}
				a := node.asker(t, Options{})
				requireEcho(t.Context(), t, a, "one")
				first := node.latest
				requireEcho(t.Context(), t, a, "two")
				require.Same(t, first, node.latest)

				spoil(a, first)
				synctest.Wait()
				requireEcho(t.Context(), t, a, "900ms")
				require.NotSame(t, first, node.latest)
			})
		})
	}
}

func TestUnreachableNodeDelaysOnlyTheFirstQuery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := &pipeNode{respond: echo}
		node.isUnreachable.Store(true)
		a, started := node.asker(t, Options{}), time.Now()
		for range 5 {
			_, err := a.Ask(t.Context(), pipeAddress, "PING")
			require.ErrorIs(t, err, context.DeadlineExceeded)
		}
		require.Equal(t, patience, time.Since(started))

		node.isUnreachable.Store(false)
		time.Sleep(patience)
		synctest.Wait()
		requireEcho(t.Context(), t, a, "PING")
	})
}

func TestCancellationEndsOnlyTheWaitOfAskWithin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := (&pipeNode{respond: echo}).asker(t, Options{})
		canceledSoon := func() context.Context {
			ctx, cancel := context.WithCancel(t.Context())
			time.AfterFunc(time.Millisecond, cancel)
			return ctx
		}
		requireEcho(canceledSoon(), t, a, "500ms")

		started := time.Now()
		_, err := a.AskWithin(canceledSoon(), time.Minute, pipeAddress, "500ms")
		require.Error(t, err)
		require.Equal(t, time.Millisecond, time.Since(started))
		requireEcho(t.Context(), t, a, "900ms")
	})
}

func TestLogin(t *testing.T) {
	const rest = ", CLIENT SETNAME gosentinel-cli, PING"
	for _, tc := range []struct{ user, password, rejected, rejection, sent, code string }{
		{"u", "p", "CLIENT", "NOPERM no", "HELLO 2 AUTH u p" + rest, ""},
		{"u", "p", "HELLO", "ERR unknown command", "HELLO 2 AUTH u p, AUTH u p" + rest, ""},
		{"", "p", "HELLO", "ERR unknown command", "HELLO 2 AUTH default p, AUTH p" + rest, ""},
		{"", "p", "HELLO", "DENIED protected mode", "HELLO 2 AUTH default p", "DENIED"},
		{"", "", "CLIENT", "DENIED protected mode", "CLIENT SETNAME gosentinel-cli", "DENIED"},
		{"", "", "CLIENT", "ERR max number of clients reached", "CLIENT SETNAME gosentinel-cli", ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			var sent []string
			node := &pipeNode{respond: func(command string) string {
				sent = append(sent, command)
				if strings.HasPrefix(command, tc.rejected) {
					return "-" + tc.rejection + "\r\n"
				}
				return "+OK\r\n"
			}}
			_, err := node.asker(t, Options{User: tc.user, Password: tc.password}).Ask(t.Context(), pipeAddress, "PING")
			require.Equal(t, tc.sent, strings.Join(sent, ", "))
			require.Equal(t, tc.code, Code(err))
			if strings.HasSuffix(tc.sent, "PING") {
				require.NoError(t, err)
			} else {
				require.EqualError(t, err, pipeAddress+": "+tc.rejection)
			}
		})
	}
}
