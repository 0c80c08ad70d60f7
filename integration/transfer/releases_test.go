package transfer

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
)

// predatedSeconds moves the recordings to 2017, because restore refuses a time after this machine's clock.
// The timestamps keep their length, and so the files keep their recorded sizes.
const predatedSeconds = 300_000_000

// timestamp matches the seconds of a time in an append-only file or in a period's record.
var timestamp = regexp.MustCompile(`(#TS:|"(?:from|until|confirmed)":)(\d{10})`)

func predate(t *testing.T, period string) {
	files, err := os.ReadDir(period)
	require.NoError(t, err)
	for _, file := range files {
		path := filepath.Join(period, file.Name())
		content := timestamp.ReplaceAllFunc(read(t, path), func(match []byte) []byte {
			parts := timestamp.FindSubmatch(match)
			seconds, err := strconv.ParseInt(string(parts[2]), 10, 64)
			require.NoError(t, err)
			return fmt.Appendf(nil, "%s%d", parts[1], seconds-predatedSeconds)
		})
		if file.Name() == "period" {
			record, _, _ := bytes.Cut(content, []byte("\n"))
			copy(content[len(record)+1:], fmt.Sprintf("%08x", crc32.ChecksumIEEE(record)))
		}
		require.NoError(t, os.WriteFile(path, content, 0o600))
	}
}

// Rule: M-80, M-83.
func TestJournalsOfReleasesRestore(t *testing.T) {
	eachSingleHost(t, nil, func(t *testing.T, g group, h *site.Host) {
		if g.Bed.Programs.Release.Before(7, 0) {
			return // Redis 7.0 wrote the files
		}
		h.AwaitOutput("exact", "journal", site.Name)
		// The supervisor expires only the periods that it has found at startup or has written, so these
		// stay whatever their age. Their numbers must not collide with its own.
		number := 1_000_000
		for _, recorded := range fixture.Recorded(t, "journal") {
			periods, err := os.ReadDir(recorded)
			require.NoError(t, err)
			for _, period := range periods {
				number++
				target := filepath.Join(h.Data, "journal.gosentinel", fmt.Sprintf("%010d", number))
				require.NoError(t, os.CopyFS(target, os.DirFS(filepath.Join(recorded, period.Name()))))
				predate(t, target)
			}
			second, err := strconv.ParseInt(strings.TrimSpace(string(read(t, recorded+"-second"))), 10, 64)
			require.NoError(t, err)
			h.Admin("SET", "string", "changed")
			g.run("restore", site.Name, "--at", time.Unix(second-predatedSeconds, 0).UTC().Format(time.RFC3339), "--yes")
			c, err := h.Connect()
			require.NoError(t, err)
			fixture.RequireRecordedData(t, c)
			c.Close()
		}
	})
}

// The cluster has three shards instead of the set's two, and the marker of the release's interrupted restore.
//
// Rule: M-88, M-89.
func TestBackupSetsOfReleasesRestore(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		if server.Release.Before(7, 0) {
			return // Redis 7.0 wrote the files
		}
		c := startCluster(t, server, [][]int{{0}, {1}, {2}})
		onOwner := func(command ...string) (text string, number int64) {
			for shard := range c.Shards() {
				v, err := c.master(shard).Do(command...)
				if err == nil {
					return v.Str, v.Int
				}
				require.ErrorContains(t, err, "MOVED")
			}
			require.FailNow(t, "no shard owns the key", "%q", command)
			return "", 0
		}
		for _, set := range fixture.Recorded(t, "sets/*") {
			key, marker, _ := strings.Cut(strings.TrimSpace(string(read(t, filepath.Join(set, "../../restore-marker")))), " ")
			onOwner("SET", key, marker)
			c.expect(0, "Restored 3 keys", "restore", set, "--yes")
			for _, command := range []string{"GET {b}string", "GET {b}expiring", "HGET {a}hash field"} {
				text, _ := onOwner(strings.Fields(command)...)
				require.Equal(t, "value", text, command)
			}
			_, expiry := onOwner("EXPIRETIME", "{b}expiring")
			require.EqualValues(t, 32503680000, expiry)
			require.Len(t, c.digests(), 3, "the restore deletes the marker")
			for shard := range c.Shards() {
				do(t, c.master(shard), "FLUSHALL")
			}
		}
		for _, set := range fixture.Recorded(t, "partial-sets/*") {
			c.expect(0, "Restored 2 keys", "restore", set, "--partial", "--yes")
			text, _ := onOwner("GET", "{b}string")
			require.Equal(t, "value", text)
			onOwner("DEL", "{b}string", "{b}expiring")
		}
	})
}
