package engine

import (
	"bytes"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/proxy/sockets"
	"gosentinel/internal/wire/resp"
)

// Rule: P-92.
func TestReadBufferGrowsLinearly(t *testing.T) {
	for _, size := range []int{6 << 20, 60 << 20} {
		for _, valueSize := range []int{1 << 10, 100 << 10, size} {
			value := resp.AppendBulk(nil, make([]byte, valueSize))
			raw := append([]byte("*"+strconv.Itoa(size/valueSize)+"\r\n"), bytes.Repeat(value, size/valueSize)...)
			s := &session{partial: &resp.Framer{Authenticated: true}}
			allocated, buffer := 0, sockets.BufferSize
			for buffer < len(raw) {
				s.sock.Put(raw[:buffer])
				_, _, err := s.partial.Next(raw[:buffer])
				require.ErrorIs(t, err, resp.ErrShort)
				buffer = s.nextInputSize()
				allocated += buffer
			}
			require.Less(t, allocated, 5*size, "%d bytes in values of %d", size, valueSize)
			require.LessOrEqual(t, buffer, maxRequestSize+sockets.BufferSize)
		}
	}
}
