package metrics

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
	"github.com/stretchr/testify/require"

	"gosentinel/sentinel/status"
)

// scrape returns the text of /metrics after checking that it parses and that no
// series occurs twice.
func scrape(t *testing.T, e *Exporter) string {
	w := httptest.NewRecorder()
	e.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	text := w.Body.String()
	require.Equal(t, http.StatusOK, w.Code, text)
	require.True(t, utf8.ValidString(text))
	_, err := promlint.New(strings.NewReader(text)).Lint()
	require.NoError(t, err)
	seen := map[string]bool{}
	for line := range strings.Lines(text) {
		series := line[:strings.LastIndexByte(line, ' ')]
		require.False(t, seen[series], "duplicate: %s", line)
		seen[series] = true
	}
	return text
}

// Rule: O-24, O-26a.
func TestArbitraryBytesInLabels(t *testing.T) {
	var all []status.Overview
	var details []status.Detail
	var clusters []status.ClusterOverview
	var proxies []map[string]any
	e := exporterOf("instances", &all)
	for _, name := range []string{"m\xff", "m\xfe", "m\ufffd", `m\xff`, "m\"}\n\x00\\"} {
		o := masterNamed(name)
		o.Address, o.Quorate = name+":1", name
		all = append(all, o)
		details = append(details, status.Detail{
			Overview: o, ReplicaList: []status.ReplicaDetail{{Standing: status.Standing{Replica: name + ":2"}}},
			SentinelList: []status.PeerDetail{{Address: "h\xff:0", RunID: "a\xff"}, {Address: "h\xff:0", RunID: "b"}},
		})
		clusters, proxies = append(clusters, status.ClusterOverview{Name: name}), append(proxies, map[string]any{"id": name})
	}
	e.source.Details = func() ([]status.Detail, error) { return details, nil }
	e.source.Clusters = func() ([]status.ClusterOverview, error) { return clusters, nil }
	e.source.Proxies = func() []map[string]any { return proxies }
	e.source.Version = "1.\xff"
	text := scrape(t, e)
	for _, label := range []string{`m\\xff`, `m\\xfe`, "m\ufffd", `m\\x5cxff`} {
		require.Contains(t, text, fmt.Sprintf(`gosentinel_master_failovers_total{master_name="%s",result="switched"} 1`, label))
		require.Contains(t, text, fmt.Sprintf(`gosentinel_master_sdown{master_name="%s"} 0`, label))
	}
}

// Rule: O-24.
func TestTwoCertificatesShareOneFamily(t *testing.T) {
	e := exporterOf("process", new([]status.Overview))
	e.source.Expiry = func() map[string]time.Time {
		return map[string]time.Time{"server": time.Unix(5, 0), "client": time.Unix(6, 0)}
	}
	require.Contains(t, scrape(t, e), `gosentinel_tls_certificate_expiry_timestamp_seconds{use="client"} 6`)
}

// Rule: O-7a.
func TestScrapeAfterAPanic(t *testing.T) {
	all := []status.Overview{masterNamed("m")}
	e := exporterOf("masters", &all)
	e.source.Failing = func() bool { panic("broken") }
	require.Panics(t, func() { _, _, _ = e.Gather() })
	e.source.Failing = func() bool { return false }
	require.True(t, e.mu.TryLock(), "the panic left the exporter locked")
	e.mu.Unlock()
	require.Contains(t, scrape(t, e), `gosentinel_master_sdown{master_name="m"} 0`)
}
