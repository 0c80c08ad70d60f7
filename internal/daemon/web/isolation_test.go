package web

import (
	"bufio"
	"bytes"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/internal/wire/escape"
	"gosentinel/sentinel"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/status"
)

// watch replaces the masters of the bed.
func (b *bed) watch(names ...string) {
	state := conf.State{MyID: strings.Repeat("a", 40)}
	for i, name := range names {
		state.Masters = append(state.Masters, &conf.Master{Name: name, Addr: conf.Endpoint{Host: "10.0.0.1", Port: 1 + i}, Options: conf.DefaultOptions(2)})
	}
	var err error
	b.core, err = sentinel.New(sentinel.Stamp{Mono: time.Hour}, state, 1)
	require.NoError(b.t, err)
	b.core.Start()
}

// Every name in a response leads back to its own master on every route.
//
// Rule: O-26a.
func TestArbitraryBytesInNames(t *testing.T) {
	names := []string{"m\xff", "m\xfe", "m\ufffd", `m\xff`, "<m&>"}
	b := newBed(t, nil)
	b.watch(append(names, `only\xff`)...)
	send := b.listen(nil)
	for i, name := range names {
		b.o.History.Keep(&status.Report{ID: string(rune('a' + i)), Master: name})
	}
	list := text(t, b.get("/api/v1/masters"))
	for _, name := range names {
		quoted, err := json.Marshal(escape.Encode(name))
		require.NoError(t, err)
		require.Equal(t, 1, strings.Count(list, `"name":`+string(quoted)))
		inURL := url.QueryEscape(escape.Encode(name))
		for _, path := range []string{"/master/*", "/replica/*", "/api/v1/masters/*", "/api/v1/masters/*/explain", "/api/v1/masters?q=*", "/api/v1/reports?master=*"} {
			require.Contains(t, text(t, b.get(strings.Replace(path, "*", inURL, 1))), string(quoted), path)
		}
		stream := bufio.NewScanner(readResponse(t, send("GET /api/v1/events?master="+inURL+" HTTP/1.1\r\nHost: x\r\n\r\n")).Body)
		for _, about := range names {
			b.Event(event.Event{Name: "+sdown", Master: about})
		}
		_, _, data := follow(t, stream, "event")
		require.Contains(t, data, `"master":`+string(quoted))
	}
	require.Contains(t, text(t, b.get("/master/m%FF")), `"master":"m\\xff"`, "raw bytes work too")
	require.Contains(t, text(t, b.get("/master/only%5Cxff")), `"master":"only\\x5cxff"`)
	require.True(t, utf8.ValidString(text(t, b.get("/healthz"))))
}

// Rule: O-7a.
func TestPanicsAreContained(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		b := newBed(t, func(o *Options) { o.Log = slog.New(slog.NewTextHandler(&log, nil)) })
		b.meet = func() { panic("broken") }
		require.Equal(t, http.StatusInternalServerError, b.get("/api/v1/masters").StatusCode)
		require.Contains(t, log.String(), "Internal error in an HTTP handler")

		// The stream queries the core on the goroutines of timers.
		b.stream.join("")
		b.Event(event.Event{Name: "+sdown", Master: "mm"})
		time.Sleep(2*vitalsEvery + time.Second)
		b.stream.leave()
		b.mu.Lock()
		require.Equal(t, 4, b.looks, "the request, the master, and vitals twice")
		b.meet = nil
		b.mu.Unlock()
		require.Equal(t, http.StatusOK, b.get("/api/v1/masters").StatusCode)
	})
}

// Rule: O-28.
func TestGapReachesFilteredStreams(t *testing.T) {
	b := newBed(t, nil)
	stream := bufio.NewScanner(readResponse(t, b.listen(nil)("GET /api/v1/events?master=mm HTTP/1.1\r\nHost: x\r\n\r\n")).Body)
	b.Gap()
	follow(t, stream, "gap")
}
