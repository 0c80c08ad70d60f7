package page

import (
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"gosentinel/internal/daemon/page"
	"gosentinel/internal/daemon/web"
	"gosentinel/sentinel/status"
)

// api is a Sentinel's API on made-up data.
type api struct {
	mu       sync.Mutex
	masters  []*status.Detail
	clusters []status.ClusterOverview
	reports  []status.Report
	problems status.Problems // those of the Sentinel itself
	events   []any           // newest first
	sent     map[string]status.Overview
	down     bool              // the fake responds to no request
	denied   map[string]string // errors by the end of a path: who asks is not permitted
	started  time.Time
}

func newAPI(masters []*status.Detail, reports []status.Report) *api {
	return &api{masters: masters, clusters: []status.ClusterOverview{}, reports: reports, events: []any{}, sent: map[string]status.Overview{}, denied: map[string]string{}, started: time.Now().Add(-19 * 24 * time.Hour)}
}

func (a *api) handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/", page.Handler())
	mux.HandleFunc("GET /api/v1/sentinel", a.answer(func(*http.Request) any { return a.vitals() }))
	mux.HandleFunc("GET /api/v1/changes", a.answer(a.changes))
	mux.HandleFunc("GET /api/v1/masters/{name}", a.answer(func(r *http.Request) any { return a.find(r.PathValue("name")) }))
	mux.HandleFunc("GET /api/v1/masters/{name}/explain", a.answer(func(r *http.Request) any { return explanation(a.find(r.PathValue("name"))) }))
	mux.HandleFunc("GET /api/v1/masters/{name}/views", a.answer(func(r *http.Request) any { return views(a.find(r.PathValue("name"))) }))
	mux.HandleFunc("GET /api/v1/proxies", a.answer(func(*http.Request) any {
		return map[string]any{"proxies": []map[string]any{{"id": "app", "name": "payments-eu-1", "listen": "127.0.0.1:6379", "state": "rests", "clients": 3}}}
	}))
	mux.HandleFunc("GET /api/v1/clusters", a.answer(func(*http.Request) any { return map[string]any{"clusters": a.clusters} }))
	mux.HandleFunc("GET /api/v1/clusters/{name}/problems", a.answer(func(*http.Request) any { return map[string]any{"problems": []any{}} }))
	mux.HandleFunc("GET /api/v1/reports", a.answer(func(r *http.Request) any {
		found := []status.Report{}
		for _, report := range a.reports {
			if name := r.FormValue("master"); name == "" || name == report.Master {
				found = append(found, report)
			}
		}
		return map[string]any{"reports": found}
	}))
	mux.HandleFunc("GET /api/v1/reports/{id}", a.answer(func(r *http.Request) any {
		for _, report := range a.reports {
			if report.ID == r.PathValue("id") {
				return report
			}
		}
		return nil
	}))
	mux.HandleFunc("GET /api/v1/events/recent", a.answer(func(*http.Request) any {
		return map[string]any{"events": a.events, "complete_since": moment(a.started)}
	}))
	return mux
}

// answer makes a route of what it replies with; nil is a 404.
func (a *api) answer(reply func(*http.Request) any) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		a.mu.Lock()
		defer a.mu.Unlock()
		if !a.admit(w, r) {
			return
		}
		w.Header().Set("Content-Type", "application/json")
		value := reply(r)
		if value == nil {
			w.WriteHeader(http.StatusNotFound)
			value = map[string]string{"error": "No such report"}
		}
		data, err := web.Marshal(value)
		if err != nil {
			panic(err)
		}
		_, _ = w.Write(data)
	}
}

func (a *api) admit(w http.ResponseWriter, r *http.Request) bool {
	if a.down {
		http.Error(w, `{"error":"not now"}`, http.StatusServiceUnavailable)
		return false
	}
	for end, text := range a.denied {
		if strings.HasSuffix(r.URL.Path, end) {
			http.Error(w, fmt.Sprintf(`{"error":%q}`, text), http.StatusForbidden)
			return false
		}
	}
	return true
}

func (a *api) find(name string) *status.Detail {
	for _, d := range a.masters {
		if d.Name == name {
			return d
		}
	}
	panic("the page asked for " + name)
}

func (a *api) vitals() map[string]any {
	unready := 0
	for _, d := range a.masters {
		if !d.Ready {
			unready++
		}
	}
	return map[string]any{"address": sentinels[0], "run_id": runIDs[0], "version": "0.4.0", "epoch": 41, "started_at": moment(a.started), "masters": len(a.masters),
		"not_ready": unready, "tilt": false, "save_error": "", "scripts_running": 0, "scripts_queued": 0, "problems": a.problems}
}

// changes sends the masters whose JSON differs from that of the previous reply, as a Sentinel does for one client.
func (a *api) changes(r *http.Request) any {
	isComplete, changed := r.FormValue("cursor") == "", []status.Overview{}
	for _, d := range a.masters {
		if isComplete || !reflect.DeepEqual(a.sent[d.Name], d.Overview) {
			changed = append(changed, d.Overview)
		}
		a.sent[d.Name] = d.Overview
	}
	return map[string]any{"masters": changed, "complete": isComplete, "cursor": "1"}
}

// cut makes every request fail until it is called with false.
func (a *api) cut(down bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.down = down
}

// change alters a master, with an event.
func (a *api) change(name, event, payload string, alter func(*status.Detail)) {
	a.drift(name, func(d *status.Detail) {
		alter(d)
		a.events = slices.Insert(a.events, 0, any(map[string]any{"id": len(a.events), "name": event, "payload": payload, "at": moment(time.Now()), "master": name}))
	})
}

// drift alters a master without an event.
func (a *api) drift(name string, alter func(*status.Detail)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	alter(a.find(name))
}

// finish ends a failover: another address, and a report.
func (a *api) finish(name, to string) {
	a.change(name, "+switch-master", name+" 10.0.5.11 6379 10.0.5.12 6379", func(d *status.Detail) {
		d.State, d.Ready, d.Verdict, d.Address, d.Epoch, d.LastPongMS = "up", true, status.VerdictReady, to, 42, 3
		d.Why = "up, ready to fail over to 10.0.5.13:6379"
		d.ReplicaList[0].Replica = "10.0.5.11:6379"
	})
	a.mu.Lock()
	defer a.mu.Unlock()
	r := switched(name, time.Now())
	r.From, r.To, r.Epoch = "10.0.5.11:6379", to, 42
	a.reports = append([]status.Report{r}, a.reports...)
}

// views is what each Sentinel says of a master, in the form of internal/survey.
func views(d *status.Detail) any {
	type row = map[string]any
	var all []row
	for i, address := range sentinels {
		instances := []row{{"address": d.Address, "kind": "master", "state": map[bool]string{true: "up", false: "suspected"}[d.State == "up"], "last_pong_ms": 60 + 400*i}}
		for k, r := range d.ReplicaList {
			instances = append(instances, row{"address": r.Replica, "kind": "replica", "state": r.State, "last_pong_ms": map[bool]int{true: 310 + 90*i + 40*k, false: 240_000}[r.State == "up"]})
		}
		for k, other := range sentinels {
			if k != i {
				instances = append(instances, row{"address": other, "kind": "sentinel", "run_id": runIDs[k], "state": "up", "last_pong_ms": 130 + 110*i + 70*k})
			}
		}
		all = append(all, row{"address": address, "run_id": runIDs[i], "kind": []string{"gosentinel", "gosentinel", "original"}[i], "version": []string{"0.4.0", "0.4.0", "7.0.15"}[i],
			"current_epoch": 41, "config_epoch": d.Epoch, "master": d.Address, "state": d.State, "vote": runIDs[0], "vote_epoch": 41, "instances": instances})
	}
	return row{"master": d.Name, "at": moment(time.Now()), "sentinels": all}
}
