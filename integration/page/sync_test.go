package page

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/tier"
	"gosentinel/sentinel/status"
)

// Rule: SY-14, O-51.
func TestSynchronousMode(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	fixture.Admit(t)
	group := func(name string, state status.SyncState, reason string, members ...string) *status.Detail {
		d := healthy(name, "10.0.3.1")
		d.Sync = &status.SyncStatus{State: state, Reason: reason, Setting: 1, Replicas: 1, Quorum: 2}
		for k, member := range members {
			d.Sync.Members = append(d.Sync.Members, status.SyncMember{Address: "10.0.3.1" + "123"[k:k+1] + ":6379", State: member, Offset: map[bool]int64{true: 88_412_672, false: -1}[member == "valid"]})
		}
		return d
	}
	const waiting = "the master is down, and the failover is blocked: <b>10.0.3.13:6379</b> has restarted"
	down := group("waiting", status.SyncBlocked, waiting, "unreachable", "valid", "restarted")
	down.State, down.Ready, down.Why = "down", false, "down"
	exposed := group("exposed", status.SyncActive, "", "valid", "valid", "loading")
	exposed.Sync.Risk = "a failover would be blocked, because 10.0.3.13:6379 is loading"
	exposed.Ready, exposed.NotReadyReason = false, exposed.Sync.Risk
	b := open(t, newAPI([]*status.Detail{
		down, exposed, healthy("plain", "10.0.3.1"),
		group("protected", status.SyncActive, "", "valid", "valid", "valid"),
		group("short", status.SyncBlocked, "the master has 0 member replicas online", "valid", "unreachable", "unreachable"),
		group("starting", status.SyncActivating, "the Sentinels are agreeing on the members"),
	}, nil), "#/m/waiting")
	for _, part := range []struct{ selector, text string }{
		{".filters", "Problems 4"}, {".fleet", "2 blocked"}, {"h1", "Blocked"},
		{".row", "Blocked: the master has 0 member replicas online"}, {".row", "Activating: the Sentinels are agreeing"}, {".row", "Not ready: a failover would be blocked"},
		{"#sync", "Valid members: 1 of 3; a failover needs 2"}, {"#servers [data-label=Member]", "restarted"},
	} {
		b.says(part.selector, part.text)
	}
	b.accessible("light")
	if *shots != "" {
		picture, err := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(*shots, "sync.png"), picture, 0o600))
	}
	b.until(`location.hash = '#/m/protected'`)
	b.says("#sync .chip", "active")
	b.says("#sync", "Each write waits for 1 replica. Valid members: 3 of 3")
	b.until(`location.hash = '#/m/starting'`)
	b.says("#sync .chip", "activating")
	b.until(`location.hash = '#/m/plain'`)
	b.until(`document.querySelector('h1').textContent.startsWith('plain') && !document.querySelector('#sync')`)
	b.calm()
}
