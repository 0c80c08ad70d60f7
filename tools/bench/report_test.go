package main

import (
	"errors"
	"flag"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/testbed"
)

var bothKinds = []testbed.Kind{testbed.Original, testbed.Ours}

// sample is the report of a run in which everything was measured.
func sample(o options) *report {
	o.rows = subjectNames()
	r := newReport(o, bothKinds, testbed.Programs{})
	for i, m := range r.measures {
		for _, kind := range bothKinds {
			r.add(m.id, kind, float64(i+2), float64(i+1), float64(i+3))
		}
	}
	for _, m := range r.address {
		for _, w := range m.ways {
			r.addWay(m.id, w, 1, 3, 2)
		}
	}
	return r
}

// Each measure is filled by a subject, and by that one only under its name.
func TestCatalogue(t *testing.T) {
	for _, quick := range []bool{false, true} {
		o := defaults()
		if quick {
			o.shorten()
		}
		ids := make(map[string]bool)
		for _, m := range catalogue(o) {
			require.False(t, ids[m.id], m.id)
			ids[m.id] = true
			require.Contains(t, subjectNames(), m.filledBy(), m.id)
		}
		for _, f := range []fleetRun{{id: "crowd.", die: 1}, {id: fleetID(o.massSize(), ""), die: 1}, {id: fleetID(o.masters[0], "")}} {
			for _, what := range f.measures() {
				require.True(t, ids[f.id+what], f.id+what)
			}
		}
	}
}

func TestGapsAreTold(t *testing.T) {
	r := sample(defaults())
	require.NoError(t, r.gaps())
	r.byID["start.pong"].sides[testbed.Ours].samples = nil
	require.EqualError(t, r.gaps(), "start.pong has no figure of "+testbed.Ours.String())
	r.rows = []string{"failover"}
	require.NoError(t, r.gaps(), "it was not asked for")
	r.rows = subjectNames()
	r.note("start.pong", testbed.Ours, "no redis-benchmark")
	require.NoError(t, r.gaps())
}

func TestCommandLine(t *testing.T) {
	o, err := parse([]string{"-runs", "7", "-rows", "fleet,queries", "-masters", "10,200", "-only", "ours"})
	require.NoError(t, err)
	require.Equal(t, 7, o.runs)
	require.Equal(t, []string{"fleet", "queries"}, o.rows)
	require.Equal(t, []int{10, 200}, o.masters)
	require.Equal(t, 50, o.kills)

	o, err = parse([]string{"-quick", "-runs", "3"})
	require.NoError(t, err)
	require.True(t, o.quick)
	require.Equal(t, 3, o.runs, "what is named wins")
	require.Equal(t, 1, o.kills)
	require.Equal(t, subjectNames(), o.rows)

	_, err = parse([]string{"-h"})
	require.True(t, errors.Is(err, flag.ErrHelp))
	for _, bad := range []string{"-rows nope", "-only them", "-masters 1,x", "-masters 0", "-runs 0", "more", "-nope", "-quick -out docs"} {
		_, err := parse(strings.Fields(bad))
		require.Error(t, err, bad)
	}
}

func TestCommandNamesNoFolder(t *testing.T) {
	require.Equal(t, "bench -out docs -sentinel redis-sentinel", command([]string{"/a/b/bench", "-out", "docs", "-sentinel", "/a/redis-sentinel"}))
}

// Without a terminal each step is a line.
func TestProgressInLines(t *testing.T) {
	r, w, err := os.Pipe()
	require.NoError(t, err)
	defer r.Close()
	p := newProgress(w)
	p.plan(10)
	p.begin("a", 10)
	p.part(1, 2, "b %d", 1)
	p.part(2, 2, "b %d", 1)
	p.end()
	p.close()
	require.NoError(t, w.Close())
	text, err := io.ReadAll(r)
	require.NoError(t, err)
	require.Equal(t, "bench: a\nbench: b 1\n", string(text))
}
