package resp

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var streamed = []string{
	"+OK\r\n", "-ERR " + strings.Repeat("long ", 20) + "\r\n", ":12\r\n", "$-1\r\n", "$0\r\n\r\n", "$5\r\na\r\nbc\r\n", "*-1\r\n", "*0\r\n", "_\r\n", "#t\r\n", ",1.5\r\n",
	"*2\r\n*1\r\n$1\r\nx\r\n:1\r\n", "%1\r\n+a\r\n~2\r\n:1\r\n:2\r\n", "=5\r\ntxt:a\r\n", "|1\r\n+k\r\n+v\r\n*1\r\n$1\r\nx\r\n", ">2\r\n+message\r\n$3\r\nabc\r\n",
	"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n",
}

// Wherever the pieces are cut, each value ends where it ends.
func TestStream(t *testing.T) {
	all := strings.Join(streamed, "")
	for size := 1; size <= len(all); size++ {
		var s Stream
		var got []string
		value := ""
		for rest := all; rest != ""; {
			piece := rest[:min(size, len(rest))]
			rest = rest[len(piece):]
			for piece != "" {
				n, whole, err := s.Next([]byte(piece))
				require.NoError(t, err)
				value += piece[:n]
				piece = piece[n:]
				require.Equal(t, !whole, s.Within())
				if whole {
					got = append(got, value)
					value = ""
				}
			}
		}
		require.Equal(t, streamed, got, "pieces of %d", size)
	}
	for _, bad := range []string{"hello\r\n", "$x\r\n", "*99999999999\r\n", "$-2\r\n", "$\n", "*" + strings.Repeat("0", 40) + "1\r\n"} {
		var s Stream
		_, _, err := s.Next([]byte(bad))
		require.ErrorIs(t, err, ErrMalformed, bad)
	}
}

// It agrees with the decoder on everything that that one takes.
func FuzzStream(f *testing.F) {
	for _, text := range streamed {
		f.Add([]byte(text), 3)
	}
	f.Fuzz(func(t *testing.T, b []byte, cut int) {
		_, size, err := Decode(b, Limits{})
		if err != nil {
			return
		}
		var s Stream
		at := 0
		for {
			end := min(len(b), at+max(1, cut%64))
			n, whole, err := s.Next(b[at:end])
			require.NoError(t, err)
			if at += n; whole {
				break
			}
			require.Less(t, at, size)
		}
		require.Equal(t, size, at)
	})
}
