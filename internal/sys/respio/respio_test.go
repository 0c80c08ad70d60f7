package respio

import (
	"fmt"
	"io"
	"net"
	"runtime"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
)

func TestNextIsIndependentOfHowBytesArrive(t *testing.T) {
	want := []resp.Value{
		resp.OK, resp.Str(strings.Repeat("0123456789", bufferSize)), resp.Err("ERR no"), {},
		{Kind: resp.Push, Elems: []resp.Value{resp.Str("message"), resp.Pairs(resp.Str("a"), resp.Int(1))}},
	}
	var wire []byte
	for _, v := range want {
		wire = resp.Append(wire, 3, v)
	}
	for _, split := range []func(io.Reader) io.Reader{iotest.OneByteReader, iotest.HalfReader, iotest.DataErrReader} {
		r := NewReader(split(strings.NewReader(string(wire))), resp.Limits{})
		for _, v := range want {
			got, err := r.Next()
			require.NoError(t, err)
			require.Equal(t, v, got)
		}
		_, err := r.Next()
		require.ErrorIs(t, err, io.EOF)
	}
}

func TestNextRejectsBadReplies(t *testing.T) {
	for wire, want := range map[string]string{
		"$1000000000\r\n":                      `reply exceeds a limit: "$1000000000"`,
		"*9223372036854775807\r\n":             `reply exceeds a limit: "*9223372036854775807"`,
		strings.Repeat("*1\r\n", 9) + ":1\r\n": `reply exceeds a limit: "*1"`,
		"\x15\x03\x01":                         `malformed reply: "\x15\x03\x01"`,
		"*2\r\n+secret\r\n?":                   `malformed reply: "*2"`,
	} {
		_, err := NewReader(strings.NewReader(wire), resp.Limits{}).Next()
		require.EqualError(t, err, want)
	}
}

func TestNextAllocatesInProportionToTheBytesReceived(t *testing.T) {
	const elems = 2000
	for _, wire := range []string{"$4000000\r\n", fmt.Sprintf("*%d\r\n", elems) + strings.Repeat("+abc\r\n", elems-1)} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := NewReader(iotest.OneByteReader(strings.NewReader(wire)), resp.Limits{}).Next()
		runtime.ReadMemStats(&after)
		require.ErrorIs(t, err, io.EOF)
		require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(1<<20))
	}
}

func TestLineLeavesThePayload(t *testing.T) {
	r := NewReader(strings.NewReader("-OOM full\r\n\n\n$5\r\nREDIS"), resp.Limits{})
	_, err := r.Line()
	require.Equal(t, "OOM", Code(fmt.Errorf("wrapped: %w", err)))
	line, err := r.Line()
	require.NoError(t, err)
	require.Equal(t, "$5", line)
	payload, err := io.ReadAll(r)
	require.NoError(t, err)
	require.Equal(t, "REDIS", string(payload))
}

func TestConnKeepsTheLastReplyOfAClosedConnection(t *testing.T) {
	near, far := net.Pipe()
	c := NewConn(near, resp.Limits{})
	_, err := io.WriteString(far, "+OK\r\n")
	require.NoError(t, err)
	far.Close()
	<-c.Ended()
	require.ErrorIs(t, c.Err(), io.EOF)
	require.Equal(t, resp.OK, <-c.Replies())
}

// The bubble fails if the goroutine stays blocked.
func TestCloseEndsAConnWithUnreadReplies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		c := NewConn(near, resp.Limits{})
		_, err := io.WriteString(far, strings.Repeat("+OK\r\n", 3))
		require.NoError(t, err)
		synctest.Wait()
		c.Close()
		require.ErrorIs(t, c.Err(), net.ErrClosed)
	})
}

func TestCheckTurnsOnlyAnErrorReplyIntoAnError(t *testing.T) {
	_, err := Check(resp.Err("NOAUTH Authentication required."))
	require.Equal(t, "NOAUTH", Code(fmt.Errorf("host: %w", err)))
	_, err = Check(resp.Str("NOAUTH is only text here"))
	require.NoError(t, err)
}
