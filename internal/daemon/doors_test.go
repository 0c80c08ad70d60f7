package daemon

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/internal/daemon/logging"
	"gosentinel/internal/daemon/web"
	"gosentinel/sentinel"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/status"
)

// HTTP is served where the file says, by the users that there are; reports have a
// file beside the configuration.
//
// Rule: O-13, O-16, O-41, O-83.
func TestHTTP(t *testing.T) {
	dir, path, _ := writeConf(t)
	door := freePort(t)
	c := start(t, ourselves(dir, path, "--gosentinel-http", fmt.Sprint(door), "--requirepass", "pw", "--gosentinel-http-metrics", "instances"))
	c.awaitLine("HTTP listening on http://127.0.0.1:")
	get := func(path, password string) (int, string) {
		r, err := http.NewRequest(http.MethodGet, fmt.Sprintf("http://127.0.0.1:%d%s", door, path), nil)
		require.NoError(t, err)
		if password != "" {
			r.SetBasicAuth("", password)
		}
		answer, err := http.DefaultClient.Do(r)
		require.NoError(t, err)
		defer answer.Body.Close()
		text, err := io.ReadAll(answer.Body)
		require.NoError(t, err)
		return answer.StatusCode, string(text)
	}
	code, _ := get("/livez", "")
	require.Equal(t, 200, code)
	code, _ = get("/api/v1/masters", "")
	require.Equal(t, 401, code)
	code, _ = get("/api/v1/masters", "wrong")
	require.Equal(t, 401, code)
	code, text := get("/api/v1/masters", "pw")
	require.Equal(t, 200, code)
	require.Contains(t, text, `{"name":"mm",`)
	code, text = get("/metrics", "pw")
	require.Equal(t, 200, code)
	require.Contains(t, text, "gosentinel_instance_up{")
	require.Contains(t, text, `gosentinel_inputs_total{kind="persisted"}`)
	code, text = get("/", "")
	require.Equal(t, 200, code)
	require.Contains(t, text, "<title>")
	code, _ = get("/api/v1/masters/mm/views", "pw")
	require.Equal(t, 200, code)
	c.signal(syscall.SIGTERM)
	require.Equal(t, 0, c.wait())
	files, err := filepath.Glob(filepath.Join(dir, "*.jsonl"))
	require.NoError(t, err)
	require.Empty(t, files, "nothing was to be reported")
}

// Rule: O-77.
func TestLogFormats(t *testing.T) {
	var out bytes.Buffer
	s := newTestSink(t, &out)
	s.SetFormat(logging.Format{Journal: true})
	s.Logger().Warn("a")
	s.Logger().Info("b")
	s.Flush(patience)
	require.Regexp(t, `^<4>4711:X .* # a\n<5>4711:X .* \* b\n$`, out.String())
	out.Reset()
	s.SetFormat(logging.Format{JSON: true})
	s.Logger().LogAttrs(context.Background(), logging.LevelWarning, "+sdown master mm 1 2", attributes(event.Event{Name: "+sdown", Master: "mm", Epoch: 3})...)
	s.Flush(patience)
	var line map[string]any
	require.NoError(t, json.Unmarshal(out.Bytes(), &line))
	at, err := time.Parse(time.RFC3339, line["time"].(string))
	require.NoError(t, err)
	require.WithinDuration(t, time.Now(), at, patience)
	delete(line, "time")
	require.Equal(t, map[string]any{"level": "warning", "msg": "+sdown master mm 1 2", "pid": "4711", "role": "sentinel", "event": "+sdown", "master": "mm", "epoch": 3.0}, line)
}

// A read-only query has exclusive access to the core, and gets an error if it cannot run.
//
// Rule: O-7.
func TestLookout(t *testing.T) {
	core, err := sentinel.New(sentinel.Stamp{}, conf.State{MyID: strings.Repeat("a", 40), Masters: []*conf.Master{{Name: "mm", Addr: conf.Endpoint{Host: "10.0.0.1", Port: 1}, Options: conf.DefaultOptions(1)}}}, 1)
	require.NoError(t, err)
	n := &node{clock: newClock(), log: slog.New(slog.DiscardHandler)}
	l := newLookout(n, core)
	seen := 0
	look := func() error { return l.Look(context.Background(), func(c *sentinel.Core) { seen += len(c.Masters()) }) }
	require.NoError(t, look())
	require.Equal(t, 1, seen)
	l.waiting.Store(maxLooking)
	require.ErrorIs(t, look(), web.ErrBusy)
	l.waiting.Store(0)
	l.turn <- struct{}{} // a query is running, and the loop is blocked
	ctx, stop := context.WithCancel(context.Background())
	stop()
	require.ErrorIs(t, l.Look(ctx, nil), web.ErrBusy)
	require.Equal(t, 1, seen)
}

// A finished report is logged, and one in progress is not.
//
// Rule: O-40.
func TestReportsAreLogged(t *testing.T) {
	w := newWorld(t, &testCore{}, nil)
	r := status.Report{ID: "1-a", Master: "mm", From: "a:1", To: "b:2", Role: "leader", Result: "unfinished"}
	w.act(sentinel.KeepReport{Report: &r})
	require.NotContains(t, strings.Join(w.log.Take(), "\n"), "Failover report")
	r.Result = "switched"
	w.act(sentinel.KeepReport{Report: &r})
	require.Contains(t, strings.Join(w.log.Take(), "\n"), "Failover report 1-a: mm: switched from a:1 to b:2, led by this Sentinel")
}
