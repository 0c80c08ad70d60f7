package rollout

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/bootstrap"
)

// Rule: M-21.
func TestHostOfTheURLStaysWhileItHasClients(t *testing.T) {
	for name, remedy := range map[string]func(*site, *Options){
		"the clients have moved": func(s *site, _ *Options) { s.hosts["a"].clients = 0 },
		"the host is down":       func(s *site, _ *Options) { s.hosts["a"].isDown = true },
		"force":                  func(_ *site, o *Options) { o.Force = true },
	} {
		t.Run(name, func(t *testing.T) {
			s := runningSite(t)
			s.hosts["a"].clients = 2
			s.must(bootstrap.Add(s.path("own"), "m", []string{"d"}, time.Now()))
			s.must(bootstrap.Remove(s.path("own"), "m", []string{"a"}, time.Now()))
			s.refuses("own", "URL named a, whose proxy still has 2 clients")
			o := Options{DryRun: true}
			remedy(s, &o)
			require.NoError(t, s.apply("own", o))
		})
	}
}

// Rule: M-21.
func TestClientsOfAnotherHostDoNotDelayItsRemoval(t *testing.T) {
	s := runningSite(t)
	s.hosts["c"].clients = 2
	s.replaceCWithD()
	s.applies("own")
	require.False(t, s.hosts["c"].runs)
}
