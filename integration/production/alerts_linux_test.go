package production

import (
	"errors"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/tier"
)

// Prometheus uses the job from init and the rules with their delays, and runs before the group does.
//
// Rule: O-142.
func TestHealthyLifeFiresNoWarning(t *testing.T) {
	tier.Nightly(t)
	t.Parallel()
	fixture.NeedsRedis(t)
	s := newSite(t, fixture.Programs)
	create := s.commands("Create the group")
	s.run(create[0], "cp mymaster/clients/{ca.crt,viewer.pass} .")
	_, job, _ := strings.Cut(s.run("cat mymaster/clients/prometheus.yml"), "\nscrape_configs:")
	prometheus := fixture.StartPrometheus(t, s.bed, "../../deploy/prometheus/gosentinel.rules.yml", job)
	query := func(expr string) ([]any, error) {
		var data struct{ Result []any }
		err := prometheus.Get("query?query="+url.QueryEscape(expr), &data)
		return data.Result, err
	}

	s.run(create[1])
	s.startApplication()
	s.follow("Change a setting")
	s.task("reboots", s.rebootEachHost)
	s.follow("Upgrade")
	s.task("Renew certificates", s.renew)

	// A pending alert would fire after the test has ended.
	fixture.Until(t, patience, func() error {
		quiet, err := query(`sum(gosentinel_master_failover_ready) == 3 unless on () ALERTS{alertstate="pending", severity!="info"}`)
		if err == nil && len(quiet) == 0 {
			return errors.New("an alert is pending, or a Sentinel is not ready")
		}
		return err
	})
	fired, err := query(`count_over_time(ALERTS{alertstate="firing", severity!="info"}[1h])`)
	require.NoError(t, err)
	require.Empty(t, fired)
}
