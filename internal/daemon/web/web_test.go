package web

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/internal/daemon/history"
	"gosentinel/internal/sys/httpserve"
	"gosentinel/sentinel"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/status"
)

const patience = 30 * time.Second

// bed is a Server before a core that stands still.
type bed struct {
	*Server
	t     *testing.T
	mu    sync.Mutex
	core  *sentinel.Core
	looks int
	meet  func()           // called at the end of a look
	deny  map[string]error // by the first words of a command
	asked []string
	age   time.Duration
}

func (b *bed) Look(_ context.Context, f func(c *sentinel.Core)) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.looks++
	f(b.core)
	if b.meet != nil {
		b.meet()
	}
	return nil
}

func (b *bed) Permit(_ *http.Request, commands ...[]string) error {
	for _, c := range commands {
		line := strings.Join(c, " ")
		b.asked = append(b.asked, line)
		for start, err := range b.deny {
			if strings.HasPrefix(line, start) {
				return err
			}
		}
	}
	return nil
}

func (b *bed) Admit(r *http.Request, _ func(), commands ...[]string) (func(), error) {
	return func() {}, b.Permit(r, commands...)
}

func newBed(t *testing.T, change func(o *Options)) *bed {
	m := &conf.Master{Name: "mm", Addr: conf.Endpoint{Host: "10.0.0.1", Port: 6379}, Options: conf.DefaultOptions(2), Replicas: []conf.Endpoint{{Host: "10.0.0.2", Port: 6379}}}
	other := *m
	other.Name, other.Replicas, other.Addr.Port = "a/b", nil, 6380
	core, err := sentinel.New(sentinel.Stamp{Mono: time.Hour, Wall: 1_700_000_000_000}, conf.State{MyID: strings.Repeat("a", 40), Masters: []*conf.Master{m, &other}}, 1)
	require.NoError(t, err)
	core.Start()
	b := &bed{t: t, core: core, deny: map[string]error{}}
	o := Options{
		Core: b, Access: b, History: history.New(), Age: func() time.Duration { return b.age }, Started: func() bool { return true },
		Served: func(string, string) {}, Version: "1", Address: "10.0.0.9:26379", Log: slog.New(slog.DiscardHandler),
	}
	if change != nil {
		change(&o)
	}
	b.Server = New(o)
	return b
}

// get asks, with headers as name and value in turn.
func (b *bed) get(path string, headers ...string) *http.Response {
	return b.do(http.MethodGet, path, headers...)
}

func (b *bed) do(method, path string, headers ...string) *http.Response {
	r := httptest.NewRequest(method, path, nil)
	r.Host = "127.0.0.1"
	for i := 0; i+1 < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	b.http.Handler.ServeHTTP(w, r)
	return w.Result()
}

func text(t *testing.T, r *http.Response) string {
	all, err := io.ReadAll(r.Body)
	require.NoError(t, err)
	return string(all)
}

// Each route is read-only, and open to the users that may run its commands.
//
// Rule: O-4, O-15, O-16, O-18.
func TestRoutes(t *testing.T) {
	for path, tc := range map[string]struct {
		code  int
		needs string
	}{
		"/livez":                         {200, ""},
		"/master/mm":                     {200, "sentinel get-master-addr-by-name"},
		"/primary/a%2Fb":                 {200, "sentinel get-master-addr-by-name"},
		"/master/none":                   {404, "sentinel get-master-addr-by-name"},
		"/replica/mm":                    {503, "sentinel replicas"},
		"/read-only/mm":                  {503, "sentinel replicas"},
		"/api/v1/":                       {200, ""},
		"/api/v1/sentinel":               {200, "info"},
		"/api/v1/masters":                {200, "sentinel masters"},
		"/api/v1/masters?limit=x":        {400, "sentinel masters"},
		"/api/v1/masters/mm":             {200, "sentinel sentinels"},
		"/api/v1/masters/none":           {404, "sentinel master"},
		"/api/v1/masters/mm/explain":     {200, "sentinel explain"},
		"/api/v1/masters/none/explain":   {404, "sentinel explain"},
		"/api/v1/clusters":               {200, "sentinel clusters"},
		"/api/v1/changes":                {200, "sentinel masters"},
		"/api/v1/events/recent":          {200, "psubscribe *"},
		"/api/v1/events/recent?limit=-1": {400, "psubscribe *"},
		"/api/v1/reports":                {200, "sentinel history"},
		"/api/v1/reports?since=x":        {400, "sentinel history"},
		"/api/v1/reports?since=7d":       {200, "sentinel history"},
		"/api/v1/reports/1":              {404, "sentinel history"},
		"/debug/pprof/":                  {404, ""},
		"/metrics":                       {404, ""},
		"/nowhere":                       {404, ""},
		"/assets/..%2f..%2fetc%2fpasswd": {404, ""},
	} {
		b := newBed(t, nil)
		r := b.get(path)
		require.Equal(t, tc.code, r.StatusCode, path)
		require.Equal(t, "no-store", r.Header.Get("Cache-Control"), path)
		require.Equal(t, "DENY", r.Header.Get("X-Frame-Options"), path)
		require.Empty(t, r.Header.Get("Access-Control-Allow-Origin"))
		require.Equal(t, 405, b.do(http.MethodPost, path).StatusCode, path)
		if tc.needs == "" {
			require.Empty(t, b.asked, path)
			continue
		}
		b.deny[tc.needs] = ErrNoAuth
		r = b.get(path)
		require.Equal(t, 401, r.StatusCode, path)
		require.Equal(t, `Basic realm="sentinel", charset="UTF-8"`, r.Header.Get("WWW-Authenticate"))
		b.deny[tc.needs] = fmt.Errorf("NOPERM")
		r = b.get(path)
		require.Equal(t, 403, r.StatusCode, path)
		require.JSONEq(t, `{"error":"NOPERM"}`, text(t, r))
	}
}

// A page from elsewhere cannot have a browser ask us by a name of its own.
//
// Rule: O-15.
func TestForeignHosts(t *testing.T) {
	b := newBed(t, func(o *Options) { o.Open, o.Hosts = true, []string{"me"} })
	for host, code := range map[string]int{"127.0.0.1:36379": 200, "[::1]:36379": 200, "localhost": 200, "ME:1": 200, "evil.example": 421, "": 200} {
		r := httptest.NewRequest(http.MethodGet, "/api/v1/masters", nil)
		r.Host = host
		w := httptest.NewRecorder()
		b.http.Handler.ServeHTTP(w, r)
		require.Equal(t, code, w.Code, host)
	}
}

// Rule: O-19, O-83.
func TestProbes(t *testing.T) {
	b := newBed(t, nil)
	require.Equal(t, "ok\n", text(t, b.get("/livez")))
	r := b.get("/readyz")
	require.Equal(t, 503, r.StatusCode)
	require.Equal(t, "[-]discovery mm: waiting for the first INFO reply\n[-]discovery a/b: waiting for the first INFO reply\n", text(t, r))
	require.Equal(t, 200, b.get("/readyz?exclude=discovery").StatusCode)
	b.begun = b.begun.Add(-time.Minute)
	require.Equal(t, "[+]loop ok\n[+]start ok\n[+]stopping ok\n[+]discovery ok\n[+]peers ok\n[+]counted ok\nok\n", text(t, b.get("/readyz?verbose")))
	require.Equal(t, "[-]quorum mm: NOQUORUM 1 usable Sentinels. Not enough available Sentinels to reach the specified quorum for this master\n"+
		"[-]quorum a/b: NOQUORUM 1 usable Sentinels. Not enough available Sentinels to reach the specified quorum for this master\n", text(t, b.get("/readyz?quorum")))
	require.Contains(t, text(t, b.get("/healthz")), "[-]masters mm: master 10.0.0.1:6379 has not replied since monitoring began")
	b.age = 3 * time.Second
	require.Equal(t, "[-]loop event loop stalled for 3s\n", text(t, b.get("/livez")))
	require.Equal(t, 503, b.get("/master/mm").StatusCode)
	b.age = 0
	b.Drain()
	require.Equal(t, "[-]stopping shutdown in progress\n", text(t, b.get("/readyz")))
	require.Equal(t, 200, b.get("/livez").StatusCode)
}

// Load balancers ask about an address, in one of two ways.
//
// Rule: O-20, O-21.
func TestBalancers(t *testing.T) {
	b := newBed(t, nil)
	for _, tc := range []struct {
		path, state string
		code        int
	}{
		{"/master/mm?addr=10.0.0.1:6379", "", 200},
		{"/master/mm?addr=10.0.0.2:6379", "", 503},
		{"/master/mm?addr=10.0.0.1", "", 400},
		{"/master/mm?addr=10.0.0.1:x", "", 400},
		{"/master/mm", "UP 2/3; address=10.0.0.1; port=6379; name=redis/r1; node=x", 200},
		{"/master/mm", "DOWN 1/2; address=10.0.0.2; port=6379; name=redis/r2", 503},
		{"/master/mm?strict", "", 503},
		{"/read-only/mm?addr=10.0.0.1:6379", "", 200},
		{"/replica/mm?addr=10.0.0.1:6379", "", 503},
		{"/replica/mm?addr=10.0.0.2:6379&lag=1mb", "", 503},
		{"/replica/mm?lag=x", "", 400},
	} {
		require.Equal(t, tc.code, b.get(tc.path, stateHeader, tc.state).StatusCode, "%s %s", tc.path, tc.state)
	}
	require.JSONEq(t, `{"master":"mm","address":"10.0.0.1:6379","ok":false,"why":"10.0.0.2:6379 is not the master"}`, text(t, b.get("/master/mm?addr=10.0.0.2:6379")))
	for text, want := range map[string]int64{"": -1, "5": 5, "1kb": 1024, "2M": 2_000_000, "1gb": 1 << 30, "1.5Mi": 3 << 19} {
		n, ok := lag(text)
		require.True(t, ok)
		require.Equal(t, want, n)
	}
}

// However many ask, the core is looked at a few times a second, and an event has it
// looked at again.
//
// Rule: O-8.
func TestReadersShare(t *testing.T) {
	b := newBed(t, nil)
	for range 50 {
		b.get("/api/v1/masters")
		b.get("/master/mm")
	}
	require.Less(t, b.looks, 20)
	var list struct{ Masters []status.Overview }
	require.NoError(t, json.Unmarshal([]byte(text(t, b.get("/api/v1/masters?q=6380"))), &list))
	require.Len(t, list.Masters, 1)
	require.Equal(t, "a/b", list.Masters[0].Name)
	before := b.looks
	b.Event(event.Event{Name: "+sdown", Master: "mm"})
	b.get("/master/mm")
	require.Greater(t, b.looks, before)

	// What was seen just before an event is not shown behind it.
	b.Event(event.Event{Name: "-sdown", Master: "mm"})
	b.meet = func() { b.Event(event.Event{Name: "+sdown", Master: "mm"}) }
	b.get("/master/mm")
	b.meet, before = nil, b.looks
	b.get("/master/mm")
	require.Greater(t, b.looks, before)
}

// follow reads the stream until a message of some kind, and gives the kinds before.
func follow(t *testing.T, in *bufio.Scanner, until string) (kinds []string, id, data string) {
	for in.Scan() {
		key, value, _ := strings.Cut(in.Text(), ": ")
		switch key {
		case "event":
			kinds = append(kinds, value)
		case "id":
			id = value
		case "data":
			if kinds[len(kinds)-1] == until {
				return kinds, id, value
			}
		}
	}
	t.Fatalf("the stream ended before %s: %v", until, in.Err())
	return nil, "", ""
}

// A subscriber receives events and the masters that they concern. After reconnecting it resumes at its
// position, or is told that it has missed too much.
//
// Rule: O-28.
func TestStream(t *testing.T) {
	b := newBed(t, nil)
	server := httptest.NewServer(b.http.Handler)
	defer server.Close()
	defer b.Drain()
	open := func(last string) *bufio.Scanner {
		ctx, stop := context.WithTimeout(context.Background(), patience)
		t.Cleanup(stop)
		r, err := http.NewRequestWithContext(ctx, http.MethodGet, server.URL+"/api/v1/events", nil)
		require.NoError(t, err)
		r.Header.Set("Last-Event-ID", last)
		answer, err := http.DefaultClient.Do(r)
		require.NoError(t, err)
		t.Cleanup(func() { answer.Body.Close() })
		require.Equal(t, 200, answer.StatusCode)
		return bufio.NewScanner(answer.Body)
	}
	in := open("")
	follow(t, in, "vitals")
	b.Event(event.Event{Name: "+sdown", Payload: "master mm", Master: "mm", Level: event.LevelWarning})
	_, id, data := follow(t, in, "event")
	require.Contains(t, data, `"name":"+sdown","payload":"master mm"`)
	_, _, data = follow(t, in, "master")
	require.Contains(t, data, `{"name":"mm","state":"up"`)
	b.Event(event.Event{LogOnly: true, Payload: "secret"})
	b.Report(&status.Report{ID: "1"})
	again := open(id)
	kinds, _, _ := follow(t, again, "report")
	require.Equal(t, []string{"vitals", "master", "report"}, kinds)
	kinds, _, _ = follow(t, open("other-5"), "gap")
	require.Equal(t, []string{"vitals", "gap"}, kinds)
	for range ringSize {
		b.Event(event.Event{Name: "+x"})
	}
	kinds, _, _ = follow(t, open(id), "gap")
	require.Equal(t, []string{"vitals", "gap"}, kinds)
}

// Rule: O-14, O-28.
func TestStreamsAreBounded(t *testing.T) {
	b := newBed(t, nil)
	for range maxStreams {
		_, ok := b.stream.join("")
		require.True(t, ok)
	}
	r := b.get("/api/v1/events")
	require.Equal(t, 503, r.StatusCode)
	require.Equal(t, "1", r.Header.Get("Retry-After"))
}

// The dashboard builds its suggested commands from this field.
func TestVitalsNameTheExecutable(t *testing.T) {
	require.Contains(t, text(t, newBed(t, nil).get("/api/v1/sentinel")), `"program":"web.test"`)
}

// Rule: O-29.
func TestProfiles(t *testing.T) {
	b := newBed(t, func(o *Options) { o.Pprof = true })
	require.Equal(t, 200, b.get("/debug/pprof/").StatusCode)
	b.deny["sentinel debug"] = ErrNoAuth
	require.Equal(t, 401, b.get("/debug/pprof/profile?seconds=1").StatusCode)
}

// The server does not wait for a client that sends its headers slowly or sends too many.
//
// Rule: O-14.
func TestSlowAndHugeRequests(t *testing.T) {
	b := newBed(t, nil)
	b.http.ReadTimeout = 50 * time.Millisecond
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	served := make(chan error, 1)
	go func() { served <- b.Serve(ln) }()
	say := func(text string) string {
		conn, err := net.Dial("tcp", ln.Addr().String())
		require.NoError(t, err)
		defer conn.Close()
		require.NoError(t, conn.SetDeadline(time.Now().Add(patience)))
		_, _ = io.WriteString(conn, text) // it may be closed before all is sent
		answer, _ := io.ReadAll(conn)
		return string(answer)
	}
	require.Empty(t, say("GET /livez HTTP/1.1\r\nHost: x"))
	require.Contains(t, say("GET /livez HTTP/1.1\r\nHost: x\r\nX: "+strings.Repeat("x", 2*httpserve.MaxHeader)+"\r\n\r\n"), "431 Request Header Fields Too Large")
	require.Contains(t, say("GET /livez HTTP/1.0\r\n\r\n"), "200 OK")
	b.Close()
	require.NoError(t, <-served)
}

// Rule: O-8, O-18, CL-84.
func TestClusters(t *testing.T) {
	b := newBed(t, nil)
	require.JSONEq(t, `{"clusters":[]}`, text(t, b.get("/api/v1/clusters")))
	node, options := conf.Endpoint{Host: "10.0.0.1", Port: 7000}, conf.DefaultOptions(2)
	var all []*conf.Cluster
	for _, name := range []string{"drx", "other"} {
		all = append(all, &conf.Cluster{Name: name, Seeds: []conf.Endpoint{node}, Options: options, Shards: []*conf.Master{{Name: name + "/0", Addr: node, Options: options}}})
	}
	core, err := sentinel.New(sentinel.Stamp{Mono: time.Hour, Wall: 1_700_000_000_000}, conf.State{MyID: strings.Repeat("a", 40), Clusters: all}, 1)
	require.NoError(t, err)
	b.mu.Lock()
	b.core, b.clusters.at = core, time.Time{}
	b.mu.Unlock()
	var got struct{ Clusters []status.ClusterOverview }
	before := b.looks
	for range 3 {
		require.NoError(t, json.Unmarshal([]byte(text(t, b.get("/api/v1/clusters"))), &got))
	}
	require.LessOrEqual(t, b.looks-before, 6, "readers share")
	require.Len(t, got.Clusters, 2)
	require.Equal(t, []string{"drx/0"}, got.Clusters[0].Shards)
	require.Equal(t, "data", got.Clusters[0].Hosts[0].IfLost)
	require.Contains(t, text(t, b.get("/api/v1/clusters/drx/problems")), `{"problems":[{"master":"drx/0","code":"no-replica"`)
	require.Contains(t, text(t, b.get("/api/v1/clusters/unknown/problems")), "No such cluster")
}
