package history

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Every field of every report that a release wrote is still served.
//
// Rule: O-41.
func TestHistoryOfReleasesOpens(t *testing.T) {
	fixtures, err := filepath.Glob("../../../testdata/releases/*/history.jsonl")
	require.NoError(t, err)
	require.NotEmpty(t, fixtures)
	for _, fixture := range fixtures {
		data, err := os.ReadFile(fixture)
		require.NoError(t, err)
		path := filepath.Join(t.TempDir(), "history.jsonl")
		require.NoError(t, os.WriteFile(path, data, 0o600))
		lines := strings.Split(strings.TrimSpace(string(data)), "\n")
		var first struct{ Sentinel string }
		require.NoError(t, json.Unmarshal([]byte(lines[0]), &first))
		want := map[string]map[string]any{} // a later line replaces the report with its id
		for _, line := range lines[1:] {
			var fields map[string]any
			require.NoError(t, json.Unmarshal([]byte(line), &fields))
			want[fields["id"].(string)] = fields
		}
		require.NotEmpty(t, want)

		var log bytes.Buffer
		s := New()
		s.Open(Options{Path: path, Sentinel: first.Sentinel, Log: slog.New(slog.NewTextHandler(&log, nil))})
		s.Close()
		require.Empty(t, log.String())
		require.Len(t, s.List(Query{}), len(want))
		for id, fields := range want {
			var got map[string]any
			require.NoError(t, json.Unmarshal([]byte(s.Find(id).JSON()), &got))
			require.Subset(t, got, fields, fixture)
		}
	}
}
