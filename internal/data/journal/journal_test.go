package journal

import (
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/timeline"
	"gosentinel/internal/wire/resp"
)

func commands(lines ...string) (text string) {
	for _, line := range lines {
		if strings.HasPrefix(line, "#") {
			text += line + "\r\n"
			continue
		}
		text += string(resp.AppendCommand(nil, strings.Fields(line)...))
	}
	return text
}

// stored writes a journal for seconds 1 to 8 with two increments and an empty base file, and returns its server's manifest.
func stored(t *testing.T, first, second string) (string, *period) {
	manifest := filepath.Join(t.TempDir(), "appendonlydir", "appendonly.aof.manifest")
	p := &period{Version: 1, End: int64(len(first + second)), Parts: 3, SealedBytes: int64(len(first)), dir: filepath.Join(Dir(manifest), "0000000000")}
	p.Period = timeline.Period{Master: true, From: 1e6, Until: 9e6, Confirmed: 9e6}
	require.NoError(t, os.MkdirAll(p.dir, 0o700))
	require.NoError(t, os.Mkdir(filepath.Dir(manifest), 0o700))
	for k, text := range []string{"", first, second} {
		require.NoError(t, os.WriteFile(p.part(k), []byte(text), 0o600))
		require.NoError(t, os.Link(p.part(k), fmt.Sprint(manifest, k)))
	}
	require.NoError(t, p.save(false))
	return manifest, p
}

func dataAt(t *testing.T, manifest string, at timeline.Second) (string, error) {
	r, err := Open(Dir(manifest))
	require.NoError(t, err)
	defer r.Close()
	require.NoError(t, r.Events(t.Context(), "*", nil, func(Event) {}))
	index, quality := timeline.Locate(r.Periods(), at)
	if quality != timeline.Exact {
		return "", fmt.Errorf("it is %s", quality)
	}
	m, err := r.Cut(index, at)
	if err != nil {
		return "", err
	}
	defer m.Close()
	data, err := io.ReadAll(io.MultiReader(m.Open()))
	return string(data), err
}

var (
	untilTwo = commands("#TS:2", "SET a 1")
	inThree  = commands("MULTI", "SET b 1", "#TS:3", "HPERSIST h FIELDS 1 f", "EXEC")
	inFive   = commands("#TS:5", "FLUSHDB")
)

// A crash truncates a file at any byte, and the next process appends to it.
//
// Rule: M-80, M-83.
func TestTruncationNeverGivesAnotherMoment(t *testing.T) {
	want := map[timeline.Second]string{1: "", 2: untilTwo, 4: untilTwo + inThree, 8: untilTwo + inThree + inFive}
	for part, text := range map[int]string{1: untilTwo, 2: inThree + inFive} {
		for size := range len(text) + 1 {
			manifest, p := stored(t, untilTwo, inThree+inFive)
			require.NoError(t, os.Truncate(p.part(part), int64(size)))
			Recover(manifest, timeline.Limits{Age: time.Since(time.Time{})}, slog.New(slog.DiscardHandler))
			if part == 2 {
				require.NoError(t, os.WriteFile(p.part(2), []byte(text[:size]+commands("#TS:9", "SET later 1")), 0o600))
			}
			for at, data := range want {
				got, err := dataAt(t, manifest, at)
				if err == nil || size == len(text) {
					require.NoError(t, err)
					require.Equal(t, data, got, "second %d after a cut at byte %d", at, size)
				}
			}
		}
	}
}

func FuzzCut(f *testing.F) {
	f.Add(untilTwo, inThree+inFive, uint8(3))
	f.Add(commands("#TS:1", "SELECT", "HPERSIST"), "*1\r\n$99999999999\r\n", uint8(1))
	f.Fuzz(func(t *testing.T, first, second string, at uint8) {
		manifest, _ := stored(t, first, second)
		data, err := dataAt(t, manifest, timeline.Second(at))
		if err != nil {
			return
		}
		require.True(t, strings.HasPrefix(first+second, data))
		err = eachStamp(strings.NewReader(data), func(stamp timeline.Second, _ int64) bool { return stamp <= timeline.Second(at) })
		require.ErrorIs(t, err, io.EOF, "the data has a later timestamp, or ends inside an entry")
	})
}
