package diagnose

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/sentinel/internal/lease"
)

// Rule: O-150, SY-18.
func TestFleet(t *testing.T) {
	refuse := func(f *Fleet) { f.NoteRefusal("p1", "h1", "why", 0) }
	reject := func(f *Fleet) { f.NoteRejection("h1", 0) }
	refused, rejected := RefusedProxies{ByServers: []string{"h1"}, Cause: "why"}, RefusedProxies{BySentinel: []string{"h1"}}
	for _, tc := range []struct {
		name                   string
		fail                   func(*Fleet)
		poller                 string // polls at now
		now                    time.Duration
		want                   RefusedProxies
		allRefuse, isLockedOut bool
	}{
		{"a dormant proxy is refused", refuse, "", 9 * time.Second, refused, true, true},
		{"the refusal expires", refuse, "", pollAge, RefusedProxies{}, false, false},
		{"it polls", refuse, "p1", time.Second, refused, true, true},
		{"it polls without repeating the report", refuse, "p1", refusalRepeatedWithin, RefusedProxies{}, false, false},
		{"another proxy works", refuse, "p2", time.Second, refused, false, false},
		{"a login is rejected", reject, "", 14 * time.Second, rejected, false, true},
		{"the rejection expires", reject, "", rejectionAge, RefusedProxies{}, false, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var f Fleet
			tc.fail(&f)
			if tc.poller != "" {
				f.NotePoll(tc.poller, tc.now)
			}
			require.Equal(t, tc.want, f.Refused(tc.now))
			require.Equal(t, tc.allRefuse, f.AllRefuse(tc.now))
			require.Equal(t, tc.isLockedOut, f.IsLockedOut(tc.now))
		})
	}
}

// Rule: O-150.
func TestRejectedLoginsAreBounded(t *testing.T) {
	var f Fleet
	for k := range lease.MaxHolders + 1 {
		f.NoteRejection(fmt.Sprint("host", k), 0)
	}
	require.Len(t, f.rejected, lease.MaxHolders)
	f.NoteRejection("new", rejectionAge)
	require.Len(t, f.rejected, 1)
}
