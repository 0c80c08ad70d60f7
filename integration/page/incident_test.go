package page

import (
	"fmt"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// serveFromFirst restarts the first Sentinel with HTTP, and returns its URL. No other Sentinel can take over the port.
func serveFromFirst(t *testing.T, bed *testbed.Bed, c *testbed.Cluster) string {
	s, port := c.Sentinels[0], bed.Port()
	s.Kill()
	text, err := s.File()
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(s.Conf, fmt.Appendf(nil, "#gosentinel http %d\n%s", port, text), 0o600))
	require.NoError(t, s.Up())
	return fmt.Sprintf("http://127.0.0.1:%d", port)
}

// showsOldData waits until the page gives the age of its data, and has no green left.
// It checks the first age that the page shows, so a slow test machine cannot fail it.
func (b *tab) showsOldData(interrupt func()) {
	b.t.Helper()
	b.says("#stream", "live")
	b.until(`window.green = getComputedStyle(document.querySelector('#stream')).color`)
	interrupt()
	b.until(`window.age = /data (\d+) s old/.exec(document.querySelector('#stream').textContent)?.[1]`)
	b.until(`age < 10 && document.body.classList.contains('stale') && document.title.startsWith('(no data)')`)
	b.until(`![...document.querySelectorAll('body *')].some(e => getComputedStyle(e).color === green)`)
}

// Rule: O-55.
func TestHungAndStoppedSentinel(t *testing.T) {
	tier.Gate(t)
	bed := fixture.Bed(t)
	c := fixture.Cluster(t, bed, testbed.ClusterOptions{Kinds: []testbed.Kind{testbed.Ours}, HTTP: true})
	b := visit(t, fmt.Sprintf("http://127.0.0.1:%d", c.HTTP), "")
	b.says("h1", "Up")
	b.showsOldData(func() { c.Sentinels[0].Signal(syscall.SIGSTOP) })
	b.says(".banner", "no reply within 5 s")
	b.screenshots("hung")
	c.Sentinels[0].Signal(syscall.SIGCONT)
	b.showsOldData(c.Sentinels[0].Kill)
	b.says(".banner", "the connection failed")
	b.says("#servers", c.Redis[0].Addr())
	b.calm()
}

// A browser has six connections to a host, for all its tabs.
//
// Rule: O-55.
func TestManyTabs(t *testing.T) {
	tier.Gate(t)
	bed := fixture.Bed(t)
	c := fixture.Cluster(t, bed, testbed.ClusterOptions{Kinds: []testbed.Kind{testbed.Ours}, HTTP: true})
	var last *tab
	for range 7 {
		last = visit(t, fmt.Sprintf("http://127.0.0.1:%d", c.HTTP), "")
		last.do(smallWindow)
		last.says("#settings", "parallel-syncs1")
	}
	_, err := c.Sentinels[0].Do("SENTINEL", "SET", c.Name, "parallel-syncs", "7")
	require.NoError(t, err)
	last.says("#settings", "parallel-syncs7")
}

// Rule: O-51.
func TestKilledMasterBeforeDownAfter(t *testing.T) {
	tier.Gate(t)
	bed := fixture.Bed(t)
	c := fixture.Cluster(t, bed, testbed.ClusterOptions{HTTP: true, DownAfter: time.Hour})
	b := visit(t, fmt.Sprintf("http://127.0.0.1:%d", c.HTTP), "")
	b.says("h1", "Ready to fail over")
	c.Redis[0].Kill()
	b.lists("h1 .chip", "No reply")
	b.says(".say", "no reply since ")
	b.says("#servers tr", c.Redis[0].Addr()+"masterno reply for ")
	b.screenshots("no-reply")
	require.NoError(t, c.Redis[0].Up())
	b.says("h1", "Up")
	b.calm()
}

// The Sentinel that serves the page misses a failover, and the tab is in the background meanwhile.
//
// Rule: O-28a, O-55.
func TestMissedFailover(t *testing.T) {
	tier.Gate(t)
	bed := fixture.Bed(t)
	c := fixture.Cluster(t, bed, testbed.ClusterOptions{DownAfter: fixture.ShortDownAfter})
	url := serveFromFirst(t, bed, c)
	b := visit(t, url, "")
	b.says("#failovers", "No failover is recorded")
	b.lists(".tabs .num")
	const hide = `Object.defineProperty(document, 'hidden', { value: %t, configurable: true }) && document.dispatchEvent(new Event('visibilitychange', { bubbles: true }))`
	b.until(fmt.Sprintf(hide, true))

	c.Sentinels[0].Kill()
	old := c.Redis[0]
	old.Kill()
	now, err := c.Agree(old, patience)
	require.NoError(t, err)
	restarted := time.Now()
	require.NoError(t, c.Sentinels[0].Up())
	fixture.Until(t, patience, func() error { return c.Sentinels[0].Names(c.Name, now.Addr()) })

	b.until(fmt.Sprintf(hide, false))
	for _, b := range []*tab{b, visit(t, url, "")} { // the second is opened after the incident
		b.says("h2", "Why "+now.Addr()+" was chosen")
		b.until(fmt.Sprintf(`Date.parse(document.querySelector('.say time')?.dateTime) <= %d`, restarted.UnixMilli()))
		b.says("#events", "+switch-master")
		b.says("#events .sep", ", when it started")
		b.lists(".tabs .num", "1")
	}
	link, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](`document.querySelector('#failovers a:last-child').hash`))
	require.NoError(t, err)
	visit(t, url, link).says("h2", "Why "+now.Addr()+" was chosen")
	b.screenshots("missed")
	b.calm()
}

// A part whose request hangs must not stay current beside a list that has moved on.
//
// Rule: O-55.
func TestPartWithoutReply(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	fixture.Admit(t)
	masters, _ := few(time.Now())
	a := newAPI(masters, nil)
	b := open(t, a, "#/m/orders")
	b.says("#servers", "OK")
	b.do(call(network.SetBlockedURLs, network.SetBlockedURLsParams{URLPatterns: []*network.BlockPattern{{URLPattern: b.url + "/api/v1/masters/orders", Block: true}}}))
	a.drift("orders", setDown)
	b.lists("h1 .chip", "Down")
	b.says("#servers", "Currently unavailable: the connection failed")
	b.says("#stream", "live")
}
