package service

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: O-146.
func TestOnlyALastingFailureIsReported(t *testing.T) {
	full := Sample{Failure: Failure{Cause: "full"}}
	errors := func(served, unserved uint64) Sample {
		return Sample{Served: served, Unserved: unserved, LastError: "LOADING"}
	}
	for name, test := range map[string]struct {
		samples []Sample // five seconds apart
		want    string   // x for each sample after which a failure is reported
	}{
		"idle":                     {[]Sample{{}, {}, {}, {}, {}}, "....."},
		"a condition":              {[]Sample{full, full, full, full, {}}, "...x."},
		"two short conditions":     {[]Sample{full, full, {}, full, full, full}, "......"},
		"a failover":               {[]Sample{errors(1, 9), errors(1, 20), errors(5, 20), errors(9, 20), errors(12, 20)}, "....."},
		"errors, then recovery":    {[]Sample{errors(1, 1), errors(2, 2), errors(3, 3), errors(4, 4), errors(5, 4)}, "...x."},
		"one slow client":          {[]Sample{errors(0, 1), errors(0, 1), errors(0, 2), errors(0, 3), errors(0, 3)}, "...xx"},
		"one error, then idle":     {[]Sample{errors(0, 1), errors(0, 1), errors(0, 1), errors(0, 1), errors(0, 2)}, "....."},
		"errors, then idle":        {[]Sample{errors(0, 1), errors(0, 2), errors(0, 3), errors(0, 4), errors(0, 4), errors(0, 4), errors(0, 4)}, "...xxx."},
		"the proxy has restarted":  {[]Sample{errors(9, 1), errors(9, 2), errors(9, 3), errors(9, 4), errors(0, 0)}, "...x."},
		"PINGs while writes wait":  {[]Sample{errors(1, 1), {Served: 2, Unserved: 1, IsHolding: true}, errors(3, 2), errors(4, 3), errors(5, 3)}, "...x."},
		"a condition, then errors": {[]Sample{full, full, errors(0, 1), errors(0, 2)}, "...x"},
	} {
		var m Monitor
		got := ""
		for k, s := range test.samples {
			mark := "."
			if m.Observe(time.Hour+time.Duration(k)*5*time.Second, s).Cause != "" {
				mark = "x"
				require.True(t, m.IsFailing(), name)
			}
			got += mark
		}
		require.Equal(t, test.want, got, name)
	}
}

// Rule: O-146.
func TestFailureIsPartialUnlessClientsGetOnlyErrors(t *testing.T) {
	var m Monitor
	full := Failure{Cause: "full", IsPartial: true}
	m.Observe(0, Sample{Failure: full})
	require.Equal(t, full, m.Observe(lastsFor, Sample{Failure: full}))
	require.Equal(t, Failure{Cause: "full"}, m.Observe(2*lastsFor, Sample{Failure: full, Unserved: 1, Silence: lastsFor}))
	require.Equal(t, Failure{Cause: "full"}, m.Observe(2*lastsFor+time.Second, Sample{Failure: full, Unserved: 1, Silence: lastsFor}))
	require.Equal(t, full, m.Observe(2*lastsFor+ErrorsExpireAfter, Sample{Failure: full, Unserved: 1, Silence: lastsFor}))
	require.Equal(t, full, m.Observe(4*lastsFor, Sample{Failure: full, Served: 1, Unserved: 2}))
	require.True(t, m.Observe(4*lastsFor+time.Second, Sample{Served: 1, Unserved: 3}).IsPartial)
	require.False(t, m.Observe(4*lastsFor+ErrorsExpireAfter, Sample{Served: 2, Unserved: 4, Silence: lastsFor}).IsPartial)
}

// Rule: O-146.
func TestErrorsOfOneServerDoNotMakeAnotherStopped(t *testing.T) {
	var m Monitor
	refusing := Failure{Cause: "it closes new connections", IsPartial: true, Server: "a:1"}
	m.Observe(0, Sample{Failure: refusing})
	require.True(t, m.Observe(lastsFor, Sample{Failure: refusing, Unserved: 1, LastServer: "b:1", Silence: lastsFor}).IsPartial)
	require.False(t, m.Observe(lastsFor+time.Second, Sample{Failure: refusing, Unserved: 2, LastServer: "a:1", Silence: lastsFor}).IsPartial)
}
