package resptable

import (
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
)

// addRow adds a row of ten fields.
func addRow(t *Table) {
	t.StartRow()
	t.Int("n", -1)
	t.Epoch("e", math.MaxUint64)
	for range 8 {
		t.Str("k", "v")
	}
	t.EndRow()
}

// Rule: K-2.1.
func TestBothModesGiveTheSameReply(t *testing.T) {
	fields := "$1\r\nn\r\n$2\r\n-1\r\n$1\r\ne\r\n$20\r\n18446744073709551615\r\n" + strings.Repeat("$1\r\nk\r\n$1\r\nv\r\n", 8)
	for _, tc := range []struct {
		proto  int
		header string
	}{{2, "*20\r\n"}, {3, "%10\r\n"}} {
		direct, collected := Table{Proto: tc.proto}, Table{}
		for range 2 {
			addRow(&direct)
			addRow(&collected)
		}
		var reply []byte
		for _, row := range collected.Maps() {
			reply = resp.Append(reply, tc.proto, row)
		}
		want := strings.Repeat(tc.header+fields, 2)
		require.Equal(t, want, string(direct.Text))
		require.Equal(t, want, string(reply))
		require.Empty(t, collected.Maps())
	}
}

func TestMapsReleasesOnlyALargeBuffer(t *testing.T) {
	for size, isKept := range map[int]bool{100: true, maxKeptBytes: false} {
		var table Table
		table.StartRow()
		table.Bytes("k", make([]byte, size))
		table.EndRow()
		table.Maps()
		require.Equal(t, isKept, cap(table.Text) > 0, size)
	}
}
