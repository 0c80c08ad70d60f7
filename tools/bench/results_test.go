package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/testbed"
)

var reference = filepath.Join("..", "..", "docs", "reference")

func TestRatio(t *testing.T) {
	of := func(u unit, median float64) result { return result{unit: u, samples: 1, median: median} }
	require.Equal(t, "25×", ratio(of(seconds, 2), of(seconds, 50)))
	require.Equal(t, "0.50×", ratio(of(megabytes, 8), of(megabytes, 4)))
	require.Equal(t, "2.00×", ratio(of(perSecond, 8), of(perSecond, 4)))
	require.Empty(t, ratio(of(count, 0), of(count, 4)))
	require.Empty(t, ratio(of(seconds, 1), result{note: "not within 60 s"}))
}

func TestResultsRoundTrip(t *testing.T) {
	want := []result{
		{subject: "fleet", id: "a", measure: "idle, in all", unit: percent, variant: variantOurs, samples: 3, median: 1.5, p95: 2, max: 120000, min: 1, setup: "x"},
		{subject: "fleet", id: "a", unit: percent, variant: variantPeer, note: "not within 60 s"},
	}
	var file bytes.Buffer
	require.NoError(t, writeResults(&file, want))
	got, err := readResults(bytes.NewReader(file.Bytes()))
	require.NoError(t, err)
	require.Equal(t, want, got)

	_, err = readResults(strings.NewReader(strings.Replace(file.String(), "1.5", "fast", 1)))
	require.ErrorContains(t, err, "line 2, column median")
}

// A run replaces its own subjects in the data file and on the page, and keeps all others.
func TestPublishKeepsOtherSubjects(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(reference)))
	before := storedResults(t, dir)
	r := sample(defaults())
	r.rows = []string{"startup"}
	require.NoError(t, publish(dir, r.results()))

	after := storedResults(t, dir)
	require.Len(t, after, len(before))
	for i := range after {
		require.Equal(t, after[i].subject == "startup", after[i] != before[i], after[i].id)
	}
	pong, _ := find(after, "start.pong", variantOurs)
	page, err := os.ReadFile(filepath.Join(dir, pageName))
	require.NoError(t, err)
	require.Contains(t, string(page), "first PONG, ms | "+pong.withRange()+" | "+pong.withRange()+" | 1.00× |")
}

func TestPageMatchesDataFile(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(reference, pageName))
	require.NoError(t, err)
	want, err := fillPage(string(page), storedResults(t, reference))
	require.NoError(t, err)
	require.Equal(t, want, string(page))
	for _, r := range storedResults(t, reference) {
		require.False(t, isOffPage(r), "no table shows %s of %s", r.id, r.variant)
	}
}

func storedResults(t *testing.T, dir string) []result {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(dir, dataName))
	require.NoError(t, err)
	all, err := readResults(bytes.NewReader(data))
	require.NoError(t, err)
	return all
}

func TestTableWithTwoPeers(t *testing.T) {
	of := func(variant string, median float64) result {
		return result{id: "set", unit: perSecond, variant: variant, samples: 1, median: median}
	}
	all := []result{of("a", 100), of("b", 400), of(variantOurs, 200)}
	all[2].min, all[2].max = 150, 300
	table := pageTable{peers: []pagePeer{{"A", "a"}, {"B", "b"}}, ours: variantOurs, rows: []pageRow{{"SET", "set"}}}
	text, err := table.markdown(all)
	require.NoError(t, err)
	require.Equal(t, "| Measure | A | B | gosentinel | Ratio to A | Ratio to B |\n|---|--:|--:|--:|--:|--:|\n"+
		"| SET, /s | 100 | 400 | 200 (150–300) | 2.00× | 0.50× |\n", text)
	_, err = table.markdown(all[1:])
	require.ErrorContains(t, err, `lacks "set" for a`)
}

func TestPublishFillsTheSyncTables(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(reference)))
	o := defaults()
	o.rows = []string{syncName}
	r := newReport(o, bothKinds, testbed.Programs{})
	require.ErrorContains(t, r.gaps(), "sync.kill has no figure of asynchronous proxy")
	for _, m := range syncMeasures(o) {
		for _, w := range m.ways {
			r.addWay(m.id, w, map[way]float64{viaAsync: 1000, viaOurs: 800, directWait: 400}[w])
		}
	}
	require.NoError(t, r.gaps())
	require.NoError(t, publish(dir, r.results()))
	page, err := os.ReadFile(filepath.Join(dir, pageName))
	require.NoError(t, err)
	require.Contains(t, string(page), "| SET, 50 clients: rate, /s | 1000 | 800 | 0.80× |")
	require.Contains(t, string(page), "| SET, 50 clients: rate, /s | 400 | 800 | 2.00× |")
	require.NotContains(t, string(page), "Not measured")
}

func TestMergeReplacesAMeasureThatMoved(t *testing.T) {
	kept, moved := result{subject: addressName, id: "gap"}, result{subject: throughputName, id: "set"}
	require.Equal(t, []result{moved, kept}, merge([]result{{subject: addressName, id: "set"}, kept}, []result{moved}))
}
