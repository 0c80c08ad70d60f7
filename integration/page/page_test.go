package page

import (
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/tier"
	"gosentinel/sentinel/status"
)

var (
	lookAt = flag.String("look", "", "serve the page with made-up data at this address until interrupted")
	shots  = flag.String("shots", "", "a folder for screenshots")
)

// TestLook serves the page for people, if asked to.
func TestLook(t *testing.T) {
	tier.OnRequest(t)
	if *lookAt == "" {
		t.Skip("only with -look")
	}
	masters, reports := few(time.Now())
	a := newAPI(with(fleet(), masters), reports)
	t.Log(http.ListenAndServe(*lookAt, a.handler()))
}

// TestShots makes the pictures by which people judge how it looks.
func TestShots(t *testing.T) {
	tier.OnRequest(t)
	if *shots == "" {
		t.Skip("only with -shots")
	}
	masters, reports := few(time.Now())
	shards, clusters := sharded()
	for _, s := range []struct {
		name, theme string
		masters     []*status.Detail
		wide, high  int64
		hash        string
	}{
		{"cluster", "light", with(masters, shards), 1280, 1200, "#/m/drx%2Fm1"},
		{"light", "light", with(fleet(), masters), 1680, 2300, "#/m/payments-eu-1"},
		{"dark", "dark", with(fleet(), masters), 1680, 2300, "#/m/payments-eu-1"},
		{"phone", "light", with(fleet(), masters), 400, 4200, "#/m/payments-eu-1"},
		{"docs", "light", with(fleet(), masters), 1440, 1180, "#/m/payments-eu-1"},
		{"few", "light", masters, 1280, 1000, "#/m/payments-eu-1"},
		{"held", "dark", masters, 1680, 1000, "#/m/sessions"},
		{"down", "light", with(fleet(), masters), 1680, 1000, "#/m/orders-us-17"},
	} {
		t.Run(s.name, func(t *testing.T) {
			a := newAPI(s.masters, reports)
			a.clusters = clusters
			b := open(t, a, s.hash)
			b.do(theme(s.theme))
			b.says("h1", strings.ReplaceAll(s.hash[4:], "%2F", "/"))
			b.says("#explain", "Sentinels usable")
			b.says("table.cells", "this Sentinel")
			b.do(chromedp.EmulateViewport(s.wide, s.high))
			picture, err := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
			require.NoError(t, err)
			require.NoError(t, os.WriteFile(filepath.Join(*shots, s.name+".png"), picture, 0o600))
		})
	}
}

// One master with all its parts. Times are the reader's, with UTC beside; the theme is
// kept, and nothing else.
//
// Rule: O-50, O-51, O-52, O-54, O-56.
func TestParts(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	fixture.Admit(t)
	masters, reports := few(time.Now())
	reports[0].Began = moment(time.Date(2026, 3, 4, 23, 30, 0, 5e6, time.UTC))
	b := open(t, newAPI(masters, reports), "#/m/payments-eu-1", call(emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: "Asia/Tokyo"}))
	for _, part := range []struct{ selector, text string }{
		{"header", "10.0.0.11:26379"}, {".vitals", "TILT no"}, {".fleet", "2 ready"}, {".fleet", "1 with failover on hold"},
		{"h1", "payments-eu-1 Up Ready to fail over"},
		{".say", "10.0.3.12:6379: up, ready to fail over to 10.0.3.13:6379."}, {".say", "It replaced 10.0.3.11:6379 at"}, {".say", "and was writable after 8.9 ms."},
		{".finding", "only one replica can be promoted"}, {".facts", "3 / 3 2 needed, quorum 2"}, {".cmd", "gosentinel failover payments-eu-1"},
		{".lanes time", "5 Mar 08:30:00.005"}, {".lanes", "writable after 8.9 ms"}, {".lanes svg text", "promotion sent"},
		{"h2", "Why 10.0.3.12:6379 was chosen"}, {"tr.won mark", "88,412,672"},
		{"#explain", "3 of 3 Sentinels usable, 2 needed"}, {"table.cells", "Redis Sentinel"}, {"table.cells", "10.0.0.13:26379"},
		{"#events", "vote reply from"}, {"#failovers", "not elected"}, {"#settings", "failover-timeout"},
	} {
		b.says(part.selector, part.text)
	}
	b.hidesRuleNumbers()
	for _, name := range []string{"light", "dark"} {
		b.do(theme(name))
		b.accessible(name)
	}
	b.do(chromedp.Click(`#failovers a:first-of-type`))
	b.until(`location.hash.startsWith('#/r/') && document.querySelector('.lanes h2')?.textContent === 'Failover'`)
	b.do(chromedp.NavigateBack())
	b.says(".lanes h2", "Last failover")
	b.until(`document.querySelector('.lanes time').title === '2026-03-04 23:30:00.005 UTC'`)

	b.do(chromedp.Click(chromedp.CSS("header .icon")), chromedp.Click(chromedp.CSS("header .icon")))
	b.until(`document.documentElement.dataset.theme === 'dark'`)
	b.do(chromedp.Reload())
	b.says("h1", "payments-eu-1")
	b.until(`document.documentElement.dataset.theme === 'dark' && localStorage.length === 1 && sessionStorage.length === 0 && document.cookie === ''`)
	b.calm()
}

// A shard shows the cluster that it is of, and what the loss of each host would mean; from
// there one goes to the other shards.
//
// Rule: CL-81, O-54.
func TestCluster(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	fixture.Admit(t)
	masters, reports := few(time.Now())
	shards, clusters := sharded()
	a := newAPI(append(masters, shards...), reports)
	a.clusters = clusters
	b := open(t, a, "#/m/drx%2Fm1")
	b.says("#cluster h2", "Redis Cluster drx")
	b.says("#cluster .note", "up 3 of 3 masters up, 2 needed · 16,384 of 16,384 slots assigned · 6 of 6 nodes up")
	b.says("#cluster tr:last-child .chip", "no failover")
	b.says("#cluster tr:last-child .why", "1 of 3 Sentinels would be left")
	b.says(".groups", "drx 3")
	b.until(`document.querySelector('#detail > :first-child').id === 'cluster'`)
	for _, name := range []string{"light", "dark"} {
		b.do(theme(name))
		b.accessible(name)
	}
	a.mu.Lock()
	a.clusters[0].State, a.clusters[0].Up = "degraded", 2
	a.mu.Unlock()
	b.says("#cluster .note", "degraded 2 of 3")
	b.do(chromedp.Focus(chromedp.CSS("#cluster .shards a:last-child")), chromedp.KeyEvent(kb.Enter))
	b.says("h1", "drx/m3")
	b.says("#cluster [aria-current]", "drx/m3")
	b.do(chromedp.Click(`//nav[@id="list"]//a[contains(., "orders")]`))
	b.says("h1", "orders")
	b.until(`!document.querySelector('#cluster')`)
	b.calm()
}

// A master dies and another takes its place, while one looks.
//
// Rule: O-53.
func TestFailover(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	fixture.Admit(t)
	masters, reports := few(time.Now())
	a := newAPI(masters, reports)
	b := open(t, a, "#/m/orders")
	b.says("#stream", "live")
	b.until(`document.querySelector('#list [aria-current] i')?.ariaLabel === 'Ready'`)
	a.change("orders", "+odown", "master orders 10.0.5.11 6379 #quorum 2/2", func(d *status.Detail) {
		d.State, d.Ready, d.Verdict, d.Why, d.LastPongMS = "failing_over", false, status.VerdictVoting, "requesting votes in epoch 42: 1 of 3, 2 needed", 1010
	})
	b.says("#list .row:first-child", "Failing over: requesting votes")
	b.says("h1", "Failing over")
	b.says("#explain h2", "Failover progress")
	b.says("[role=status]", "orders: Failing over")
	a.finish("orders", "10.0.5.12:6379")
	b.says("h1", "Ready to fail over")
	b.says(".say", "10.0.5.12:6379: up")
	b.says(".say", "It replaced 10.0.5.11:6379")
	b.says("#events", "+switch-master")
	b.says("#failovers", "8.9 ms")
	a.drift("payments-eu-1", func(d *status.Detail) {
		d.Ready, d.Verdict, d.NotReadyReason = false, status.VerdictNotReady, "10.0.3.13:6379 is too far behind"
		d.Why = "up; not ready to fail over: " + d.NotReadyReason
	})
	b.says("#list .row:first-child", "Not ready: 10.0.3.13:6379 is too far behind")

	b.do(chromedp.Click(chromedp.CSS(".brand")))
	b.says("h1", "All masters")
	b.says("#events", "+switch-master")
	b.accessible("events")
	b.calm()
}

// watch notes in the page when the first rows, and when 3000, were painted: two frames
// after they are there.
const watch = `window.painted = {}; new MutationObserver(() => {
	const rows = document.querySelectorAll('#list .row').length;
	for (const [name, least] of [['first', 1], ['all', 3000]]) {
		if (rows >= least && !(name in painted)) {
			painted[name] = 0;
			requestAnimationFrame(() => requestAnimationFrame(() => { painted[name] = performance.now(); }));
		}
	}
}).observe(document, { childList: true, subtree: true })`

// 3000 masters: the list, its filters, the search and the keys. How long it takes is
// logged; no time is asserted.
//
// Rule: O-53, O-54.
func TestFleet(t *testing.T) {
	tier.Nightly(t)
	a := newAPI(fleet(), nil)
	b := open(t, a, "", call(page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: watch}))
	b.until(`painted.all > 0`)
	painted, err := chromedp.Run(b.ctx, chromedp.Evaluate[map[string]float64](`painted`))
	require.NoError(t, err)
	t.Logf("the first masters are painted after %.0f ms, all 3000 after %.0f ms", painted["first"], painted["all"])
	b.says("#list .row:first-child", "orders-us-17")
	b.says("h1", "orders-us-17")
	b.changes(a)

	b.do(chromedp.Click(`//button[contains(., "Problems")]`))
	b.until(`document.querySelectorAll('#list .row').length === 16`)
	b.do(chromedp.Click(`//button[contains(., "All")]`), press("/"), call(input.InsertText, input.InsertTextParams{Text: "cache-us-55"}))
	b.until(`document.querySelectorAll('#list .row').length === 11`)
	b.do(chromedp.KeyEvent(kb.ArrowDown), press("j"), chromedp.KeyEvent(kb.Enter))
	b.says("h1", "cache-us-550")
	b.do(chromedp.KeyEvent(kb.Escape))
	b.until(`document.querySelectorAll('#list .row').length === 3000`)
	b.do(press("?"))
	b.until(`document.querySelector('dialog').open`)
	b.do(chromedp.KeyEvent(kb.Escape))
	b.until(`!document.querySelector('dialog').open`)
	b.calm()
}

// changes has one master of a fleet change again and again, and logs how long each
// change takes from the API to the screen.
func (b *tab) changes(a *api) {
	b.t.Helper()
	var delays []float64
	for i := range 5 {
		why := fmt.Sprintf("SDOWN, take %d", i)
		_, err := chromedp.Run(b.ctx, chromedp.Evaluate[bool](`window.seen = new Promise(done => {
			const look = () => document.querySelector('#list').textContent.includes("`+why+`") ? done(Date.now()) : requestAnimationFrame(look);
			look();
		}), true`))
		require.NoError(b.t, err)
		began := time.Now()
		a.change("cache-us-311", "+sdown", "master cache-us-311", func(d *status.Detail) { d.Why = why })
		seen, err := chromedp.Run(b.ctx, chromedp.Evaluate[float64](`seen`, chromedp.EvalAwaitPromise))
		require.NoError(b.t, err)
		delays = append(delays, seen-float64(began.UnixMilli()))
	}
	slices.Sort(delays)
	b.t.Logf("a change is on the screen after %.0f ms (median), %.0f ms (worst of %d)", delays[len(delays)/2], delays[len(delays)-1], len(delays))
}

// While requests fail, the page shows the age of its data, and it recovers automatically.
// What may not be read is named, with the permission that it needs.
//
// Rule: O-55.
func TestLostAndRefused(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	fixture.Admit(t)
	masters, reports := few(time.Now())
	a := newAPI(masters, reports)
	a.denied["/explain"] = "NOPERM this user has no permissions to run the 'sentinel|explain' command"
	b := open(t, a, "#/m/orders")
	b.says("#explain", "Access denied: NOPERM this user has no permissions to run the 'sentinel|explain' command")
	b.says("#stream", "live")
	a.cut(true)
	b.says("#stream", " s old")
	b.until(`document.body.classList.contains('stale')`)
	a.cut(false)
	b.says("#stream", "live")
	b.until(`!document.body.classList.contains('stale')`)
}

// hidesRuleNumbers fails if the dashboard shows a rule number of the specification.
func (b *tab) hidesRuleNumbers() {
	b.t.Helper()
	text, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](`document.body.innerText`))
	require.NoError(b.t, err)
	require.NotRegexp(b.t, `\b[A-Z]{1,2}-\d+\b`, text)
}

// accessible fails if axe-core finds anything against WCAG 2.1 A and AA, or against
// good practice, on the page as it is now.
//
// Rule: O-54.
func (b *tab) accessible(name string) {
	b.t.Run(name, func(t *testing.T) {
		axe, err := os.ReadFile("node_modules/axe-core/axe.min.js")
		fixture.Needs(t, err == nil, "axe-core: run integration/page/install")
		_, err = chromedp.Run(b.ctx, chromedp.Evaluate[bool](string(axe)+"; true"))
		require.NoError(t, err)
		found, err := chromedp.Run(b.ctx, chromedp.Evaluate[[]string](`axe.run(document, { resultTypes: ['violations'] }).then(r =>
			r.violations.flatMap(v => v.nodes.map(n => v.id + ': ' + n.html.slice(0, 200) + ' ' + n.failureSummary)))`, chromedp.EvalAwaitPromise))
		require.NoError(t, err)
		require.Empty(t, found)
	})
}
