package web

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/sentinel/status"
)

// fakePeers are peers of the master mm. A peer's address is also its run ID.
type fakePeers struct {
	mu      sync.Mutex
	reports map[string][]status.Report // by address; the peer "hung" never replies
	queries atomic.Int32
}

func (p *fakePeers) Addresses(_ context.Context, master string) (map[string]string, error) {
	if master != "" && master != "mm" {
		return nil, nil
	}
	return map[string]string{"leader": "leader", "hung": "hung"}, nil
}

func (p *fakePeers) History(ctx context.Context, address, _ string, _ int) ([]status.Report, error) {
	if address == "hung" {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.queries.Add(1)
	if p.reports[address] == nil {
		return nil, errors.New("connection refused")
	}
	return p.reports[address], nil
}

func (p *fakePeers) Report(ctx context.Context, address, id string) (*status.Report, error) {
	reports, _ := p.History(ctx, address, "", 0)
	for _, r := range reports {
		if r.ID == id {
			return &r, nil
		}
	}
	return nil, errors.New("ERR No such report")
}

// withPeers runs a story on a Sentinel that learned late of the failover in epoch 2.
func withPeers(t *testing.T, story func(t *testing.T, b *bed, peers *fakePeers)) {
	synctest.Test(t, func(t *testing.T) {
		peers := &fakePeers{reports: map[string][]status.Report{"leader": {
			{ID: "5000-leader", Master: "other", Role: "leader", Result: "switched", Epoch: 3, Began: 5000},
			{ID: "2000-leader", Master: "mm", Role: "leader", Result: "switched", Epoch: 2, Began: 2000},
			{ID: "1000-leader", Master: "mm", Role: "leader", Result: "confirmed", Epoch: 1, Began: 1000},
		}}}
		b := newBed(t, func(o *Options) { o.Peers = peers })
		b.o.History.Keep(&status.Report{ID: "9000-own", Master: "mm", Role: "observer", Result: "switched", Epoch: 2, Began: 9000})
		story(t, b, peers)
		time.Sleep(peerTimeout) // lets the last refresh end
	})
}

func (b *bed) listReports(query string) (entries []string) {
	var reply struct{ Reports []attributedReport }
	require.NoError(b.t, json.Unmarshal([]byte(text(b.t, b.get("/api/v1/reports?master=mm"+query))), &reply))
	for _, r := range reply.Reports {
		entries = append(entries, strings.TrimSuffix(fmt.Sprint(r.ID, " ", r.Sentinel, " ", r.Routine), " false"))
	}
	return entries
}

// Rule: O-37a.
func TestMergedReportsPreferTheLeader(t *testing.T) {
	withPeers(t, func(t *testing.T, b *bed, peers *fakePeers) {
		require.Equal(t, []string{"9000-own "}, b.listReports(""))
		require.Zero(t, peers.queries.Load())

		start, merged := time.Now(), []string{"2000-leader leader", "1000-leader leader true"}
		require.Equal(t, merged, b.listReports("&peers=yes"))
		require.Equal(t, merged[:1], b.listReports("&peers=yes&limit=1"))
		require.Equal(t, merged[1:], b.listReports("&peers=yes&result=confirmed"))
		require.Empty(t, b.listReports("&peers=yes&since=1970-01-01T00:00:08.000Z"), "the late report is no failover")
		require.Equal(t, peerWait, time.Since(start), "a hung peer")
		require.EqualValues(t, 1, peers.queries.Load(), "requests share a query")

		time.Sleep(peerTimeout)
		synctest.Wait()
		peers.reports = nil
		require.Equal(t, merged, b.listReports("&peers=yes"), "the leader has stopped")
		require.EqualValues(t, 2, peers.queries.Load())
		require.Equal(t, http.StatusOK, b.get("/api/v1/reports/2000-leader").StatusCode)
		require.Equal(t, http.StatusBadRequest, b.get("/api/v1/reports?peers=yes").StatusCode)
	})
}

// Rule: O-37a.
func TestUnfinishedReportOfAPeerDoesNotHideTheOutcome(t *testing.T) {
	withPeers(t, func(t *testing.T, b *bed, peers *fakePeers) {
		synctest.Wait()
		peers.reports["leader"][1].Result = "unfinished"
		require.Equal(t, []string{"9000-own 10.0.0.9:26379"}, b.listReports("&peers=yes&limit=1"))
	})
}

// Rule: O-37a.
func TestReportOfAPeerOpensByID(t *testing.T) {
	withPeers(t, func(t *testing.T, b *bed, _ *fakePeers) {
		require.Contains(t, text(t, b.get("/api/v1/reports/2000-leader")), `"sentinel":"leader"`)
		start := time.Now()
		for _, id := range []string{"5000-leader", "7-leader", "7-hung", "7-unknown", "7-", "7"} {
			require.Equal(t, http.StatusNotFound, b.get("/api/v1/reports/"+id).StatusCode, id)
		}
		require.Equal(t, peerWait, time.Since(start))
	})
}

// Rule: O-18, O-37a.
func TestReportsOfPeersNeedTheHistoryPermission(t *testing.T) {
	withPeers(t, func(t *testing.T, b *bed, peers *fakePeers) {
		b.deny["sentinel history"] = errors.New("NOPERM")
		for _, path := range []string{"?master=mm&peers=yes", "/2000-leader"} {
			require.Equal(t, http.StatusForbidden, b.get("/api/v1/reports"+path).StatusCode)
		}
		require.Zero(t, peers.queries.Load())
	})
}
