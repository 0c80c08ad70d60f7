package page

import (
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/tier"
	"gosentinel/sentinel/status"
)

// A master that dies during maintenance is a problem, and its durations advance without events.
//
// Rule: O-51, O-53.
func TestDeadMasterOnHold(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	fixture.Admit(t)
	masters, reports := few(time.Now())
	a := newAPI(masters, reports)
	b := open(t, a, "#/m/sessions")
	b.says("#stream", "live")
	b.says(".filters", "Problems 0")
	a.change("sessions", "+odown", "master sessions", func(d *status.Detail) { d.State, d.Why = "down", "ODOWN for 1 s; in maintenance" })
	b.says(".filters", "Problems 1")
	b.says(".filters", "On hold 1")
	b.says("h1", "Down On hold")
	a.mu.Lock()
	a.find("sessions").Why, a.started = "ODOWN for 9 s; in maintenance", time.Now()
	a.mu.Unlock()
	b.says("#list .row:first-child", "Down: ODOWN for 9 s")
	b.until(`/uptime [1-5]?\d s/.test(document.querySelector('.vitals').textContent)`)
	b.until(`(window.uptime ||= document.querySelector('.vitals').textContent) !== document.querySelector('.vitals').textContent`)
	b.calm()
}

// The connectivity table follows a failover while it is off the screen.
//
// Rule: O-12.
func TestConnectivityOffScreen(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	fixture.Admit(t)
	masters, reports := few(time.Now())
	a := newAPI(masters, reports)
	b := open(t, a, "#/m/orders")
	b.says("#stream", "live")
	b.says("p.note", "report master 10.0.5.11:6379")
	b.do(chromedp.EmulateViewport(1200, 200))
	b.until(`window.settled || void requestAnimationFrame(() => requestAnimationFrame(() => { window.settled = true; }))`)
	a.finish("orders", "10.0.5.12:6379")
	b.says("p.note", "report master 10.0.5.12:6379")
	b.calm()
}

func TestLastTickIsRounded(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	fixture.Admit(t)
	masters, reports := few(time.Now())
	reports[0].Marks[len(reports[0].Marks)-1].At = 1_103_456
	b := open(t, newAPI(masters, reports), "#/m/payments-eu-1")
	b.until(`[...document.querySelectorAll('.lanes svg text')].some(e => e.textContent === '1,103')`)
}
