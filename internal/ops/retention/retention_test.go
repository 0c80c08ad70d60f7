package retention

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: M-47.
func TestDailyBackupsWithKeepTwo(t *testing.T) {
	for days, want := range map[string]string{
		"100 90 80 70":        "80 70",
		"100 101 0 1 2":       "101 1 2",
		"100 0 8 1 2 3":       "100 8 2 3",
		"100 1 101 2 102 3 4": "102 3 4",
		"100 0 60 70 80":      "70 80",
	} {
		for _, measure := range []Backup{{Keys: 1}, {DataBytes: 1}} {
			var files []Backup
			for day := range strings.FieldsSeq(days) {
				n, _ := strconv.ParseInt(day, 10, 64)
				files = append(files, Backup{Path: day, Keys: n * measure.Keys, DataBytes: n * measure.DataBytes})
				expired, _ := Decide(files, 2)
				files = slices.DeleteFunc(files, func(b Backup) bool { return slices.Contains(expired, b.Path) })
			}
			var kept []string
			for _, b := range files {
				kept = append(kept, b.Path)
			}
			require.Equal(t, want, strings.Join(kept, " "), days)
		}
	}
}

// Rule: M-47.
func TestFlushOfOneShardProtectsItsLastSet(t *testing.T) {
	set := func(path string, boundary int, first, second int64) Backup {
		shards := []Shard{{Slots: [][2]int{{0, boundary - 1}}, Keys: first}, {Slots: [][2]int{{boundary, 16383}}, Keys: second}}
		return Backup{Path: path, Keys: first + second, Shards: shards}
	}
	// Slots move between the last complete set and the flush.
	expired, protected := Decide([]Backup{set("old", 9000, 200, 100), set("complete", 9000, 200, 100), set("flushed", 8000, 180, 0), set("new", 8000, 180, 1)}, 1)
	require.Equal(t, []string{"old", "flushed"}, expired)
	require.Equal(t, []string{"complete"}, protected)
}
