package web

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"gosentinel/internal/daemon/history"
	"gosentinel/internal/survey"
	"gosentinel/internal/wire/escape"
	"gosentinel/internal/wire/syntax"
	"gosentinel/sentinel"
	"gosentinel/sentinel/status"
)

const (
	peerWait        = time.Second     // how long a request waits for the peers
	peerTimeout     = 3 * time.Second // a slower reply still serves later requests
	peerReportLimit = 100             // reports requested from each peer
	maxReportPeers  = 16              // peers whose reports stay in memory
)

// Peers queries the other Sentinels for their reports.
type Peers interface {
	// Addresses is Core.ReportingPeers.
	Addresses(ctx context.Context, master string) (map[string]string, error)
	History(ctx context.Context, address, master string, limit int) ([]status.Report, error)
	Report(ctx context.Context, address, id string) (*status.Report, error)
}

// attributedReport is a report with the address of the Sentinel that recorded it.
type attributedReport struct {
	status.Report
	Sentinel string `json:"sentinel"`
	Routine  bool   `json:"routine,omitempty"` // only in the merged list
}

func (s *Server) reports(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	limit, bad := number(q.Get("limit"), 100)
	if bad {
		refuse(w, http.StatusBadRequest, badLimit)
		return
	}
	var since status.Moment
	if text := q.Get("since"); text != "" {
		if d, err := syntax.Duration(text, 0); err == nil {
			since = status.Moment(time.Now().Add(-d).UnixMilli())
		} else if since.UnmarshalText([]byte(text)) != nil {
			refuse(w, http.StatusBadRequest, "invalid since parameter: expected a duration such as 24h or an RFC 3339 time")
			return
		}
	}
	query := history.Query{Master: s.masterName(r.Context(), q.Get("master")), Result: q.Get("result"), Since: since, Limit: limit}
	if query.Master != "" {
		// The history stays available while the core is busy, but then only by a master's name.
		_ = s.o.Core.Look(r.Context(), func(c *sentinel.Core) { query.Cluster = c.HasCluster(query.Master) })
	}
	if q.Get("peers") == "yes" {
		s.mergedReports(w, r, query)
		return
	}
	found := s.o.History.List(query)
	if found == nil {
		found = []*status.Report{}
	}
	answer(w, http.StatusOK, map[string]any{"reports": found})
}

// mergedReports lists one report per outage, as the history command does.
//
// Rule: O-37a.
func (s *Server) mergedReports(w http.ResponseWriter, r *http.Request, query history.Query) {
	if query.Master == "" {
		refuse(w, http.StatusBadRequest, "peers=yes requires the master parameter")
		return
	}
	s.awaitPeerReports(r.Context(), query.Master)
	// Filter after the merge, or a late report could stand in for an older one of the leader.
	unfiltered := history.Query{Master: query.Master, Cluster: query.Cluster}
	var accounts []survey.Account
	for _, source := range s.reportSources() {
		for _, report := range source.store.List(unfiltered) {
			accounts = append(accounts, survey.Account{Sentinel: source.address, Report: *report})
		}
	}
	found := []attributedReport{}
	for _, o := range survey.MergeReports(accounts) {
		if query.Limit > 0 && len(found) == query.Limit {
			break
		}
		if o.Began < query.Since || query.Result != "" && o.Result != query.Result {
			continue
		}
		author := slices.IndexFunc(o.Told, func(a survey.Account) bool { return a.ID == o.ID })
		found = append(found, attributedReport{o.Report, o.Told[author].Sentinel, o.IsRoutine()})
	}
	answer(w, http.StatusOK, map[string]any{"reports": found})
}

func (s *Server) oneReport(w http.ResponseWriter, r *http.Request) {
	id := escape.Decode(r.PathValue("id"))
	for _, source := range s.reportSources() {
		if report := source.store.Find(id); report != nil {
			answer(w, http.StatusOK, attributedReport{Report: *report, Sentinel: source.address})
			return
		}
	}
	found, err := s.fetchReport(r.Context(), id)
	give(w, found, err, found != nil, "failover report not found; /api/v1/reports lists the reports")
}

// fetchReport queries the peer that the ID names. It returns nil if that peer does not supply the report.
//
// Rule: O-37a.
func (s *Server) fetchReport(ctx context.Context, id string) (*attributedReport, error) {
	_, author, _ := strings.Cut(id, "-")
	if s.o.Peers == nil || author == "" {
		return nil, nil
	}
	peers, err := s.o.Peers.Addresses(ctx, "")
	if err != nil {
		return nil, err
	}
	for runID, address := range peers {
		if !strings.HasPrefix(runID, author) {
			continue
		}
		bounded, cancel := context.WithTimeout(ctx, peerWait)
		defer cancel()
		report, err := s.o.Peers.Report(bounded, address, id)
		if err != nil {
			return nil, nil
		}
		// This Sentinel's users have no access to masters that only the peer monitors.
		shared, err := s.o.Peers.Addresses(ctx, report.Master)
		if err != nil || shared[runID] == "" {
			return nil, err
		}
		s.peerReports.keep(runID, address, []status.Report{*report})
		return &attributedReport{Report: *report, Sentinel: address}, nil
	}
	return nil, nil
}

// peerReports holds the reports fetched from peers. They outlive the peer, but not this process.
type peerReports struct {
	mu        sync.Mutex
	sources   map[string]reportSource  // by run ID
	refreshes map[string]reportRefresh // by master, while in progress or fresh
}

type reportSource struct {
	address   string
	store     *history.Store
	repliedAt time.Time
}

type reportRefresh struct {
	startedAt time.Time
	done      chan struct{}
}

// reportSources returns this Sentinel's history, followed by the peers' in a stable order.
func (s *Server) reportSources() []reportSource {
	p := &s.peerReports
	p.mu.Lock()
	defer p.mu.Unlock()
	all := []reportSource{{address: s.o.Address, store: s.o.History}}
	for _, runID := range slices.Sorted(maps.Keys(p.sources)) {
		all = append(all, p.sources[runID])
	}
	return all
}

// keep skips unfinished reports: if the peer then stopped, they would hide the outcome permanently.
func (p *peerReports) keep(runID, address string, reports []status.Report) {
	store := p.storeOf(runID, address)
	for _, report := range slices.Backward(reports) {
		if report.Result != "unfinished" {
			store.Keep(&report)
		}
	}
}

func (p *peerReports) storeOf(runID, address string) *history.Store {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.sources == nil {
		p.sources = map[string]reportSource{}
	}
	store := p.sources[runID].store
	if store == nil {
		store = history.New()
	}
	p.sources[runID] = reportSource{address, store, time.Now()}
	if len(p.sources) > maxReportPeers {
		byReply := func(a, b string) int { return p.sources[a].repliedAt.Compare(p.sources[b].repliedAt) }
		delete(p.sources, slices.MinFunc(slices.Collect(maps.Keys(p.sources)), byReply))
	}
	return store
}

// awaitPeerReports refreshes the peers' reports of a master, or joins another request's refresh.
func (s *Server) awaitPeerReports(ctx context.Context, master string) {
	if s.o.Peers == nil {
		return
	}
	refresh := s.startRefresh(master)
	select {
	case <-refresh.done:
	case <-time.After(time.Until(refresh.startedAt.Add(peerWait))):
	case <-ctx.Done():
	}
}

func (s *Server) startRefresh(master string) reportRefresh {
	p := &s.peerReports
	p.mu.Lock()
	defer p.mu.Unlock()
	if refresh, exists := p.refreshes[master]; exists {
		return refresh
	}
	if p.refreshes == nil {
		p.refreshes = map[string]reportRefresh{}
	}
	refresh := reportRefresh{time.Now(), make(chan struct{})}
	p.refreshes[master] = refresh
	go func() {
		_ = s.panics.Run(func() { s.fetchReports(master) }) // the guard logs the error
		close(refresh.done)
		time.Sleep(time.Until(refresh.startedAt.Add(fresh)))
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.refreshes, master)
	}()
	return refresh
}

// fetchReports ignores errors: the list then has the reports that are already known.
func (s *Server) fetchReports(master string) {
	ctx, cancel := context.WithTimeout(context.Background(), peerTimeout)
	defer cancel()
	peers, _ := s.o.Peers.Addresses(ctx, master)
	var wg sync.WaitGroup
	for runID, address := range peers {
		wg.Go(func() {
			_ = s.panics.Run(func() {
				if reports, err := s.o.Peers.History(ctx, address, master, peerReportLimit); err == nil {
					s.peerReports.keep(runID, address, reports)
				}
			})
		})
	}
	wg.Wait()
}
