package daemon

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/sentinel"
)

// Rule: O-150.
func TestOnlyStandaloneProxiesAreReportedAsRejected(t *testing.T) {
	reports := make(chan sentinel.ProxyRejected, 2*maxRejections)
	r := rejectedProxies{report: func(in sentinel.ProxyRejected) { reports <- in }}
	r.note("10.5.0.1:1", "app")
	r.note("10.5.0.1:2", "gosentinel-proxy,id:a,master:m,embedded:yes")
	r.note("10.5.0.1:3", "gosentinel-proxy,id:a,master:%zz")
	r.note("[fd00::1]:4", "gosentinel-proxy,id:a,master:m")
	r.note("[fd00::1]:5", "gosentinel-proxy,id:b,master:m")
	require.Equal(t, sentinel.ProxyRejected{Name: "m", Host: "fd00::1"}, <-reports)
	require.Empty(t, reports)

	r.pending = map[sentinel.ProxyRejected]bool{} // no timer starts
	for k := range 2 * maxRejections {
		r.note("10.5.0.1:1", fmt.Sprint("gosentinel-proxy,id:a,master:", k))
	}
	require.Len(t, r.pending, maxRejections)
}
