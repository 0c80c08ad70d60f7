package web

import (
	"context"
	"errors"
	"net/http"
	"net/http/pprof"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"gosentinel/internal/rules/advice"
	"gosentinel/internal/rules/diagnosis"
	"gosentinel/internal/sys/httpserve"
	"gosentinel/internal/wire/escape"
	"gosentinel/sentinel"
	"gosentinel/sentinel/status"
)

const (
	noMaster = "No such master with that name" // Redis Sentinel's wording
	badLimit = "invalid limit parameter: expected a non-negative integer"
)

// routes are all ways in.
//
// Rule: O-18.
func (s *Server) routes() http.Handler {
	all := []route{
		{"/livez", nil, s.livez, true},
		{"/readyz", nil, s.readyz, true},
		{"/healthz", nil, s.healthz, true},
		{"/master/{name}", words("sentinel get-master-addr-by-name x"), s.master, false},
		{"/primary/{name}", words("sentinel get-master-addr-by-name x"), s.master, false},
		{"/replica/{name}", words("sentinel replicas x"), s.replica, false},
		{"/read-only/{name}", words("sentinel replicas x"), s.readOnly, false},
		{"/api/v1/sentinel", words("info"), s.self, false},
		{"/api/v1/masters", words("sentinel masters"), s.list, false},
		{"/api/v1/masters/{name}", words("sentinel master x", "sentinel replicas x", "sentinel sentinels x"), s.one, false},
		{"/api/v1/masters/{name}/explain", words("sentinel explain x"), s.explain, false},
		{"/api/v1/clusters", words("sentinel clusters"), s.listClusters, false},
		{"/api/v1/clusters/{name}/problems", words("sentinel masters"), s.clusterProblems, false},
		{"/api/v1/reports", words("sentinel history"), s.reports, false},
		{"/api/v1/reports/{id}", words("sentinel history"), s.oneReport, false},
		{"/api/v1/events", words("psubscribe *", "sentinel masters"), s.stream.serve, false},
		{"/api/v1/events/recent", words("psubscribe *", "sentinel masters"), s.recentEvents, false},
		{"/api/v1/changes", words("sentinel masters"), s.changedMasters, false},
	}
	if s.o.Proxies != nil {
		all = append(all, route{"/api/v1/proxies", nil, s.proxies, false})
	}
	if s.o.Survey != nil {
		all = append(all, route{"/api/v1/masters/{name}/views", words("sentinel explain x"), s.views, false})
	}
	if s.o.Metrics != nil {
		all = append(all, route{"/metrics", words("info", "sentinel masters"), s.o.Metrics.ServeHTTP, false})
	}
	if s.o.Pprof {
		needs := words("sentinel debug")
		all = append(all, route{"/debug/pprof/", needs, pprof.Index, true}, route{"/debug/pprof/profile", needs, pprof.Profile, true}, route{"/debug/pprof/trace", needs, pprof.Trace, true})
	}
	var names []string
	for _, r := range all {
		names = append(names, r.pattern)
	}
	all = append(all, route{"/api/v1/{$}", nil, func(w http.ResponseWriter, _ *http.Request) {
		answer(w, http.StatusOK, map[string][]string{"routes": names})
	}, false})
	mux := http.NewServeMux()
	for _, r := range all {
		mux.HandleFunc(r.pattern, s.guard(r))
	}
	rest := func(w http.ResponseWriter, _ *http.Request) {
		refuse(w, http.StatusNotFound, "route not found; /api/v1/ lists the routes")
	}
	if s.o.Page != nil {
		mux.HandleFunc("/{$}", s.guard(route{"/", nil, s.o.Page.ServeHTTP, false}))
		mux.HandleFunc("/assets/", s.guard(route{"/assets/", nil, s.o.Page.ServeHTTP, false}))
	}
	mux.HandleFunc("/", s.guard(route{"other", nil, rest, false}))
	return httpserve.WithHeaders(mux)
}

// vitals are how this Sentinel is.
type vitals struct {
	Address        string        `json:"address"`
	RunID          string        `json:"run_id"`
	Version        string        `json:"version"`
	Program        string        `json:"program,omitempty"`
	Epoch          uint64        `json:"epoch"`
	StartedAt      status.Moment `json:"started_at"`
	Masters        int           `json:"masters"`
	NotReady       int           `json:"not_ready"`
	Tilt           bool          `json:"tilt"`
	SaveError      string        `json:"save_error,omitempty"`
	LoopAgeMS      int64         `json:"loop_age_ms"`
	ScriptsRunning int           `json:"scripts_running"`
	ScriptsQueued  int           `json:"scripts_queued"`

	Problems status.Problems   `json:"problems,omitempty"`
	CLI      advice.Invocation `json:"cli"`
}

// installedName returns the executable's file name for the commands that the dashboard
// suggests, or "" if it is unknown. os.Args[0] does not work here: it holds the process
// title, and under the redis-server shim it names another program.
func installedName() string {
	path, err := os.Executable()
	if err != nil {
		return ""
	}
	return filepath.Base(path)
}

func (s *Server) vitals(ctx context.Context) (vitals, error) {
	var v status.Vitals
	if err := s.o.Core.Look(ctx, func(c *sentinel.Core) { v = c.Vitals() }); err != nil {
		return vitals{}, err
	}
	all, err := s.overviews(ctx)
	out := vitals{
		Address: s.o.Address, RunID: v.RunID, Version: s.o.Version, Epoch: v.Epoch, StartedAt: status.Moment(s.begun.UnixMilli()), Masters: v.Masters,
		Program: s.program, Tilt: v.Tilt, SaveError: v.SaveError, LoopAgeMS: s.o.Age().Milliseconds(), ScriptsRunning: v.ScriptsRunning, ScriptsQueued: v.ScriptsQueued,
		Problems: v.Problems, CLI: s.invocation(&v),
	}
	for i := range all {
		if !all[i].Ready {
			out.NotReady++
		}
	}
	return out, err
}

func (s *Server) self(w http.ResponseWriter, r *http.Request) {
	v, err := s.vitals(r.Context())
	if err != nil {
		busy(w, err)
		return
	}
	if v.CLI.Prefix == "" { // a prefix selects a profile, which has its own login
		v.CLI.Options += loginOptions(r)
	}
	answer(w, http.StatusOK, v)
}

// list are the masters, by name and state if that is asked for.
func (s *Server) list(w http.ResponseWriter, r *http.Request) {
	all, err := s.overviews(r.Context())
	if err != nil {
		busy(w, err)
		return
	}
	q := r.URL.Query()
	limit, bad := number(q.Get("limit"), len(all))
	if bad {
		refuse(w, http.StatusBadRequest, badLimit)
		return
	}
	search := strings.ToLower(escape.Encode(escape.Decode(q.Get("q"))))
	found := make([]status.Overview, 0, len(all))
	for i := range all {
		o := &all[i]
		text := strings.ToLower(escape.Encode(o.Name + " " + o.Address + " " + o.RunID))
		if strings.Contains(text, search) && (q.Get("state") == "" || q.Get("state") == o.State) {
			found = append(found, *o)
		}
	}
	slices.SortFunc(found, func(a, b status.Overview) int { return strings.Compare(a.Name, b.Name) })
	answer(w, http.StatusOK, map[string]any{"masters": found[:min(limit, len(found))], "of": len(all)})
}

// listClusters are the Redis Clusters that are watched.
func (s *Server) listClusters(w http.ResponseWriter, r *http.Request) {
	all, err := s.Clusters(r.Context())
	give(w, map[string]any{"clusters": all}, err, true, "")
}

// clusterProblems lists the problems of all shards as status does, with each dead host once.
//
// Rule: O-142.
func (s *Server) clusterProblems(w http.ResponseWriter, r *http.Request) {
	type shardProblem struct {
		Master string `json:"master"`
		diagnosis.Problem
	}
	all, err := s.overviews(r.Context())
	var names []string
	var shards []*diagnosis.Diagnosis
	cluster, isKnown := escape.Decode(r.PathValue("name")), false
	for _, o := range all {
		isKnown = isKnown || o.Cluster == cluster
		if o.Cluster == cluster && o.Diagnosis != nil {
			// The overviews are shared, and merging changes its arguments.
			names, shards = append(names, o.Name), append(shards, &diagnosis.Diagnosis{Problems: slices.Clone(o.Diagnosis.Problems)})
		}
	}
	diagnosis.MergeShards(shards)
	problems := []shardProblem{}
	for k, d := range shards {
		for _, p := range d.Problems {
			problems = append(problems, shardProblem{names[k], p})
		}
	}
	give(w, map[string]any{"problems": problems}, err, isKnown, "No such cluster with that name")
}

// number reads one that is not negative.
func number(text string, usual int) (n int, bad bool) {
	if text == "" {
		return usual, false
	}
	n, err := strconv.Atoi(text)
	return n, err != nil || n < 0
}

// pathName returns the master that the request path names.
func (s *Server) pathName(r *http.Request) string {
	return s.masterName(r.Context(), r.PathValue("name"))
}

// masterName resolves a name from a URL, which is either in the escaped form that
// JSON shows or the name's own bytes. The escaped form takes precedence, so that
// every name in a response leads back to its own master.
//
// Rule: O-26a.
func (s *Server) masterName(ctx context.Context, text string) string {
	decoded := escape.Decode(text)
	if decoded == text {
		return text
	}
	if _, found, err := s.overview(ctx, decoded); found || err != nil {
		return decoded
	}
	if _, found, _ := s.overview(ctx, text); found { // the handler's own query reports errors
		return text
	}
	return decoded
}

func (s *Server) one(w http.ResponseWriter, r *http.Request) {
	d, err := s.detail(r.Context(), s.pathName(r))
	give(w, d, err, d.Name != "", noMaster)
}

func (s *Server) explain(w http.ResponseWriter, r *http.Request) {
	var x status.Explanation
	name := s.pathName(r)
	err := s.o.Core.Look(r.Context(), func(c *sentinel.Core) { x, _ = c.Explanation(name) })
	give(w, x, err, x.Master != "", noMaster)
}

// give answers with v, or why not.
func give(w http.ResponseWriter, v any, err error, found bool, missing string) {
	switch {
	case err != nil:
		busy(w, err)
	case !found:
		refuse(w, http.StatusNotFound, missing)
	default:
		answer(w, http.StatusOK, v)
	}
}

func (s *Server) views(w http.ResponseWriter, r *http.Request) {
	v, err := s.o.Survey(r.Context(), s.pathName(r))
	give(w, v, err, v != nil, noMaster)
}

// proxies accepts CLIENT LIST, which shows the proxies too. A read-only user cannot have SENTINEL PROXY,
// because that also holds their clients.
func (s *Server) proxies(w http.ResponseWriter, r *http.Request) {
	err := s.o.Access.Permit(r, words("client list")...)
	if err != nil && !errors.Is(err, ErrNoAuth) {
		err = s.o.Access.Permit(r, words("sentinel proxy")...)
	}
	if err != nil {
		deny(w, r, err)
		return
	}
	answer(w, http.StatusOK, map[string]any{"proxies": s.o.Proxies()})
}
