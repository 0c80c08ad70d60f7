package datafile

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// uncheckedPreamble has one key, whose value looks like the end of a snapshot, and a checksum of zeros.
var uncheckedPreamble = preambleHeader + "\xfe\x00\x00\x01k\x09\xff" + zeros(8) + "\xff" + zeros(8)

func zeros(n int) string { return strings.Repeat("\x00", n) }

func command(words ...string) string {
	text := fmt.Sprintf("*%d\r\n", len(words))
	for _, word := range words {
		text += fmt.Sprintf("$%d\r\n%s\r\n", len(word), word)
	}
	return text
}

func tailOf(file string) (Tail, error) { return FindTail(strings.NewReader(file), int64(len(file))) }

// Rule: M-27.
func TestZerosAtEveryOffset(t *testing.T) {
	entries := []string{
		command("SET", "k", "\xff"+zeros(8)),
		"#TS:1700000000\r\n",
		command("MULTI") + command("SET", "exec", command("EXEC")) + "#TS:1\r\n" + command("exec"),
		command("APPEND", "multi", ""),
		command("DEL", "k"),
	}
	for _, complete := range []string{"", uncheckedPreamble} {
		for _, entry := range entries {
			for cut := range len(entry) {
				for _, n := range []int{1, bufferBytes + 1} {
					tail, err := tailOf(complete + entry[:cut] + zeros(n))
					require.NoError(t, err)
					torn := strings.TrimRight(entry[:cut], "\x00")
					require.Equal(t, Tail{Complete: int64(len(complete)), Zeros: int64(len(complete + torn))}, tail)
				}
			}
			complete += entry
		}
	}
}

// Rule: M-27.
func TestOtherDamageHasNoTail(t *testing.T) {
	set := command("SET", "k", "v")
	for _, file := range []string{
		set + zeros(9) + set, set + "*3" + zeros(9) + "x", "#TS" + zeros(9) + set, set + "text", "*0\r\n", "*1\r\n$-1\r\n",
		"#" + strings.Repeat("x", bufferBytes) + set, uncheckedPreamble[:15], "REDIS0012\xff", "VALKEY080\xff",
	} {
		_, err := tailOf(file + zeros(8))
		require.Error(t, err, "%.50q", file)
	}
}

func TestReplicationOffset(t *testing.T) {
	for encoded, want := range map[string]int64{"\xc0\x07": 7, "\xc1\x00\x01": 256, "\xc2\x00\x00\x01\x00": 65536, "\x0a5000000000": 5e9} {
		header := "VALKEY080\xfa\x01a\xc0\x40\xfa\x0brepl-offset" + encoded
		got, err := ReplicationOffset(strings.NewReader(header))
		require.NoError(t, err)
		require.Equal(t, want, got)
		for cut := range len(header) {
			_, err = ReplicationOffset(strings.NewReader(header[:cut]))
			require.Error(t, err)
		}
	}
}

func FuzzFindTail(f *testing.F) {
	f.Add(uncheckedPreamble + command("MULTI") + command("EXEC"))
	f.Add("#TS:1\r\n" + command("SET", "k", "v") + "*2\r\n$")
	f.Fuzz(func(t *testing.T, file string) {
		_, _ = ReplicationOffset(strings.NewReader(file))
		padded := file + zeros(1)
		tail, err := tailOf(padded)
		if err != nil {
			return
		}
		require.LessOrEqual(t, tail.Complete, tail.Zeros)
		require.Empty(t, strings.Trim(padded[tail.Zeros:], "\x00"))
		// The server appends any value to the trimmed file, and the power fails again.
		continued := padded[:tail.Complete] + command("SET", "k", file)
		tail, err = tailOf(continued + zeros(1))
		require.NoError(t, err)
		require.EqualValues(t, len(continued), tail.Complete)
	})
}

// Rule: M-29.
func TestGapIsFoundOnlyBetweenEntries(t *testing.T) {
	const entry, zeros = "*2\r\n$3\r\nDEL\r\n$2\r\n\x00\x00\r\n", "\x00\x00\x00"
	n := int64(len(entry))
	for _, tc := range []struct {
		name, file string
		from, end  int64
		found      bool
	}{
		{"zeros in a value", entry + entry, 0, 2 * n, false},
		{"unfinished write", entry + entry[:5], 0, n, false},
		{"gap", entry + entry + zeros + entry, n, 2 * n, true},
		{"gap at the start", zeros + entry, 0, 0, true},
		{"other damage", entry + "junk", 0, n, false},
		{"shorter file", entry, 2 * n, 2 * n, false},
		{"offset of another file", entry + entry, n - 3, n - 3, false},
	} {
		end, found := FindGap(strings.NewReader(tc.file), tc.from, int64(len(tc.file)))
		require.Equal(t, tc.end, end, tc.name)
		require.Equal(t, tc.found, found, tc.name)
	}
}
