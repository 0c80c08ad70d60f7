package metrics

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/sentinel/status"
)

// INFO gives the uptime in whole seconds, so a start time derived from it alternates between two values.
//
// Rule: O-24a.
func TestStartTimeIsConstant(t *testing.T) {
	e := exporterOf("process", new([]status.Overview))
	sample := regexp.MustCompile(`(?m)^redis_start_time_seconds .*$`)
	values := map[string]bool{}
	const startMicros = 100_600_000
	for nowMicros := startMicros; nowMicros < startMicros+2e6; nowMicros += 250_000 {
		e.source.Info = func() string {
			return fmt.Sprintf("uptime_in_seconds:%d\r\nserver_time_usec:%d\r\n", (nowMicros-startMicros)/1e6, nowMicros)
		}
		values[sample.FindString(scrape(t, e))] = true
	}
	require.Len(t, values, 1)
	require.NotContains(t, values, "")
}

// A new process exports every counter and histogram of the specification, with every label value that it lists.
//
// Rule: O-24a.
func TestCountersExistBeforeTheirFirstEvent(t *testing.T) {
	all := []status.Overview{{Name: "m"}}
	text := scrape(t, NewExporter(NewProcess(), exporterOf("masters", &all).source, "masters"))
	spec, err := os.ReadFile("../../../docs/spec/metrics.tsv")
	require.NoError(t, err)
	valueList := regexp.MustCompile(`(\w+): ([a-z_, ]+)\.`)
	checked := 0
	for line := range strings.Lines(string(spec)) {
		row := strings.Split(line, "\t")
		group, name, kind, description := row[0], row[1], row[2], row[4]
		cumulative := kind == "counter" || kind == "histogram"
		if !cumulative || group == "proxy" || name == "gosentinel_http_requests_total" {
			continue
		}
		require.Contains(t, text, "\n"+name)
		for _, list := range valueList.FindAllStringSubmatch(description, -1) {
			for value := range strings.SplitSeq(list[2], ", ") {
				require.Regexp(t, fmt.Sprintf(`(?m)^%s(_count)?\{.*\b%s="%s".*\} 0$`, name, list[1], value), text)
				checked++
			}
		}
	}
	require.Greater(t, checked, 40)
	require.Contains(t, text, `gosentinel_events_total{event="+switch-master"} 0`)
	require.Contains(t, text, `gosentinel_master_failovers_total{master_name="m",result="failed"} 0`)
	require.Contains(t, text, `gosentinel_master_failovers_total{master_name="m",result="switched"} 0`)
}

// Rule: O-24, O-24a.
func TestNoSeriesOfUnlistedMasters(t *testing.T) {
	all := []status.Overview{masterNamed("m")}
	require.NotContains(t, scrape(t, exporterOf("process", &all)), "master_name=")

	e := exporterOf("masters", &all)
	require.Contains(t, scrape(t, e), `gosentinel_master_last_failover_duration_seconds{master_name="m"} 1`)
	all = nil
	require.NotContains(t, scrape(t, e), "master_name=")
}
