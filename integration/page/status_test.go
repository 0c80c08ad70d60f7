package page

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
	"gosentinel/sentinel/status"
)

// saysOnce waits until text occurs exactly once on the whole page.
func (b *tab) saysOnce(text string) {
	b.t.Helper()
	b.until(`document.body.textContent.split(` + quote(text) + `).length === 2`)
}

// fits fails if the page scrolls sideways at a width, or if text is cut off at its edge.
func (b *tab) fits(widthPixels int64) {
	b.t.Helper()
	b.do(chromedp.EmulateViewport(widthPixels, 2300))
	b.until(fmt.Sprintf(`innerWidth === %d && (document.querySelector('canvas')?.width ?? 0) < innerWidth`, widthPixels))
	outside, err := chromedp.Run(b.ctx, chromedp.Evaluate[[]string](`[...document.querySelectorAll('html, header, .fleet, .panel, .wide, .history, .cmd button, .tabs')]
		.filter(e => e.scrollWidth > e.clientWidth || e.getBoundingClientRect().right > innerWidth)
		.map(e => e.tagName + '.' + e.className + ' is ' + e.scrollWidth + ' px wide')`))
	require.NoError(b.t, err)
	require.Empty(b.t, outside, "at %d px", widthPixels)
}

// screenshots saves the page at the width of a desktop and of a phone, if -shots is given.
func (b *tab) screenshots(name string) {
	if *shots == "" {
		return
	}
	for _, size := range [][2]int64{{390, 2300}, {1440, 1500}} {
		b.do(chromedp.EmulateViewport(size[0], size[1]))
		picture, err := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
		require.NoError(b.t, err)
		require.NoError(b.t, os.WriteFile(filepath.Join(*shots, fmt.Sprintf("%s-%d.png", name, size[0])), picture, 0o600))
	}
}

// Rule: O-54.
func TestNarrowWindow(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	fixture.Admit(t)
	masters, reports := few(time.Now())
	shards, clusters := sharded()
	long := healthy(strings.Repeat("payments", 12), strings.Repeat("subdomain.", 8)+"redis")
	long.FindingList = []status.Finding{{Code: "lost-writes", Level: status.FindingWarning, Text: long.Address + " has a finding"}}
	a := newAPI(append(append(masters, shards...), long), reports)
	a.clusters = clusters
	b := open(t, a, "")
	for name, lastPart := range map[string]string{"payments-eu-1": ".lanes", "drx/m1": "#cluster", long.Name: ".finding"} {
		b.until(`location.hash = '#/m/' + encodeURIComponent(` + quote(name) + `)`)
		b.says("h1", name)
		b.says(lastPart, "")
		b.says("table.cells", "this Sentinel")
		b.says("#settings", "quorum")
		b.fits(390)
		b.until(`document.querySelector('.cmd').innerText.includes('gosentinel failover') && document.querySelector('.cmd').offsetHeight > 0`)
		b.fits(320)
	}
	b.accessible("narrow")
	b.calm()

	// The header is widest while it reports old data.
	a.cut(true)
	b.says("#stream", " s old")
	b.fits(320)
}

// The status, the findings, the synchronous mode and the explanation all have the reason in the API.
//
// Rule: SY-14, O-50.
func TestBlockedGroupGivesItsReasonOnce(t *testing.T) {
	tier.Gate(t)
	bed := fixture.Bed(t)
	c := fixture.Cluster(t, bed, testbed.ClusterOptions{HTTP: true, DownAfter: 2 * time.Second, Lines: []string{"#gosentinel sync-replicas mm 1"}})
	b := visit(t, fmt.Sprintf("http://127.0.0.1:%d", c.HTTP), "")
	b.says("#sync .chip", "active")
	b.says("#sync", "Valid members: 3 of 3")
	b.says("#settings div", "sync-replicas1")
	b.screenshots("healthy")

	c.Redis[1].Kill()
	c.Redis[2].Kill()
	b.says("#explain", "synchronous mode is blocked")
	b.until(`window.found || void fetch('api/v1/masters/mm').then(r => r.text()).then(text => { window.found = text.includes('sync-blocked'); })`)
	b.says(".verdict", "and a write needs 1")
	b.says(".outage", "Writes have stopped")
	b.offers("explain")
	b.saysOnce("and a write needs 1")

	c.Redis[0].Kill()
	b.says(".verdict", "must report their data")
	b.says("#explain", "ODOWN for")
	b.saysOnce("must report their data")
	b.fits(390)
	b.screenshots("blocked")
	b.calm()
}

// Rule: O-56.
func TestMasterThatNeverReplied(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	fixture.Admit(t)
	d := healthy("orders", "10.0.5.1")
	d.State, d.Ready, d.Verdict, d.Why = "suspected", false, status.VerdictSuspected, "SDOWN"
	d.NeverReplied, d.LastPongMS = true, 77_000
	b := open(t, newAPI([]*status.Detail{d}, nil), "#/m/orders")
	b.says(".facts", "last PONGnever")
	b.until(`!document.querySelector('.row .a')`)
	b.calm()
}

// Rule: M-53.
func TestFullMasterIsNotShownAsReady(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	fixture.Admit(t)
	m := healthy("orders", "10.0.5.1")
	m.Resources = &status.ServerResources{MemoryBytes: 4 << 30, MaxMemoryBytes: 4 << 30, CommandsPerSecond: 12345, LastBackup: 1e9}
	m.Health = status.HealthOf([]status.ServerProblem{{Address: m.Address, Code: status.ProblemOutOfMemory, Text: "has reached maxmemory"}})
	m.Problems = status.Problems{{Code: "out-of-memory", Text: "has reached maxmemory"}}
	m.ReplicaList[0].Resources = &status.ServerResources{MemoryBytes: 1e9, Progress: "has loaded 25%"}
	b := open(t, newAPI([]*status.Detail{m}, nil), "#/m/orders")
	b.says("h1", "Out of memory")
	b.says("#servers", "has reached maxmemory")
	b.says("#servers", "has loaded 25%")
	b.says(`#servers [data-label="Last backup"]`, " Sep")
	b.says("#servers tr", "12,3454 GiB of 4 GiB")
	b.screenshots("full")
}
