package metrics

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
	"github.com/stretchr/testify/require"

	"gosentinel/sentinel/status"
)

// Prometheus's parser accepts the response at each level, with two certificates, and
// even if two sources export one name.
//
// Rule: O-25.
func TestScrapeParses(t *testing.T) {
	const name = "gosentinel_tls_certificate_expiry_timestamp_seconds"
	for _, level := range []string{"process", "masters", "instances"} {
		all := []status.Overview{masterNamed("a"), masterNamed("b")}
		e := exporterOf(level, &all)
		e.process.registry.MustRegister(prometheus.NewGauge(prometheus.GaugeOpts{Name: name, Help: "A second source.", ConstLabels: prometheus.Labels{"use": "other"}}))
		for range 2 { // the second scrape reuses the families
			w := httptest.NewRecorder()
			e.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
			text := w.Body.String()
			_, err := promlint.New(strings.NewReader(text)).Lint()
			require.NoError(t, err, level)
			require.Equal(t, 3, strings.Count(text, "\n"+name+"{"), level)
		}
	}
}
