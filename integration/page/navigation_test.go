package page

import (
	"fmt"
	"testing"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"gosentinel/integration/fixture"
	"gosentinel/internal/rules/diagnosis"
	"gosentinel/internal/testkit/tier"
	"gosentinel/sentinel/status"
)

func setDown(d *status.Detail) {
	d.State, d.Ready, d.Verdict, d.Why = "down", false, status.VerdictWaitingTurn, "ODOWN for 1 s"
}

func (b *tab) focuses(name string) {
	b.t.Helper()
	b.until(`document.activeElement.matches('.row') && document.activeElement.querySelector('b').textContent === ` + quote(name))
}

// reveals waits until the top of an element is in the upper half of the window, below the header.
func (b *tab) reveals(selector string) {
	b.t.Helper()
	b.until(`(top => top >= 52 && top < innerHeight / 2)(document.querySelector(` + quote(selector) + `)?.getBoundingClientRect().top)`)
}

// Rule: O-54.
func TestNavigationWithManyMasters(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	fixture.Admit(t)
	var masters []*status.Detail
	for i := range 1000 {
		masters = append(masters, healthy(fmt.Sprintf("cache-%d", i+1), "10.0.5.1"))
	}
	setDown(masters[119])
	a := newAPI(masters, nil)
	b := open(t, a, "#/m/cache-500")
	b.do(chromedp.EmulateViewport(1280, 700))
	b.until(`document.querySelectorAll('.row').length === 1000 && document.querySelector('#settings')`)

	// The keys continue from the selected master, also after a click in its details.
	b.do(chromedp.Click(chromedp.CSS("h1")), press("j"))
	b.focuses("cache-501")
	a.drift("cache-501", setDown)
	b.says(".row:nth-child(2)", "cache-501")
	b.focuses("cache-501")
	b.until(`document.querySelectorAll('.row[tabindex="0"]').length === 1`)

	// A tab works a second time, and another master opens at its top.
	for range 2 {
		// A late reply can move the tab, and a click at its former coordinates would miss it.
		b.until(`scrollTo(0, 0), document.querySelector('.tabs a[href$="/explain"]').click(), true`)
		b.until(`scrollY > 300`)
		b.reveals("#explain")
	}
	b.do(chromedp.Click(chromedp.CSS(".row:first-child")))
	b.says("h1", "cache-120")
	b.reveals("h1")

	// The exact name comes before a longer one that has a problem, and the list returns to its top.
	b.until(`document.querySelector('#list').scrollTop = 5000`)
	b.do(press("/"), call(input.InsertText, input.InsertTextParams{Text: "cache-12"}))
	b.says(".filters", "All 11")
	b.until(`document.querySelector('#list').scrollTop === 0`)
	b.do(chromedp.KeyEvent(kb.Enter))
	b.says("[aria-current].row", "cache-1210.0.5.11")
	b.focuses("cache-12")
	b.do(chromedp.KeyEvent(kb.ArrowUp))
	b.until(`document.activeElement.id === 'search'`)
	b.do(call(input.InsertText, input.InsertTextParams{Text: "x"}))
	b.says("#list", "No master matches")

	b.do(chromedp.KeyEvent(kb.Escape))
	b.show("cache-700")
	b.do(press("/"), call(input.InsertText, input.InsertTextParams{Text: "cache-7"}))
	b.says(".filters", "All 111")
	b.do(chromedp.KeyEvent(kb.Escape))
	b.until(`document.querySelector('#list').scrollTop > 30000`) // at the selected master

	// On a phone, the details are below the list.
	b.do(chromedp.EmulateViewport(390, 700), chromedp.Click(chromedp.CSS(".row:nth-child(3)")))
	b.until(`document.querySelector('h1').textContent.startsWith('cache-1 ')`)
	b.reveals("h1")
	b.calm()
}

// Rule: O-51.
func TestFurtherFaultNeverLooksMilder(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	fixture.Admit(t)
	type change = func(*status.Detail)
	problem := func(code string) change {
		return func(d *status.Detail) { d.Problems = append(d.Problems, status.Problems{{Code: code}}...) }
	}
	severe := []change{
		func(d *status.Detail) {
			d.Sync = &status.SyncStatus{State: status.SyncBlocked, Quorum: 2, Members: []status.SyncMember{{State: "valid"}}}
		},
		func(d *status.Detail) {
			d.Diagnosis = &diagnosis.Diagnosis{Outage: "writes have stopped", Problems: []diagnosis.Problem{}}
		},
		func(d *status.Detail) { d.UnresponsiveMS = 2000 },
		problem("out-of-memory"), problem("cluster-down"),
	}
	further := []change{
		func(d *status.Detail) { d.State = "suspected" },
		func(d *status.Detail) { d.State = "tilt" },
		problem("disk-full"),
	}
	degraded := healthy("degraded", "10.0.5.1")
	problem("replica-down")(degraded)
	degraded.Diagnosis = &diagnosis.Diagnosis{Problems: []diagnosis.Problem{{Code: "replica-down", Cause: "replica 10.0.5.12:6379 is down"}}}
	// The API calls synchronous mode blocked during an ordinary failover too.
	ordinary := healthy("ordinary", "10.0.5.1")
	ordinary.State = "suspected"
	ordinary.Sync = &status.SyncStatus{State: status.SyncBlocked, Quorum: 2, Members: []status.SyncMember{{State: "unreachable"}, {State: "valid"}, {State: "valid"}}}
	masters := []*status.Detail{degraded, ordinary}
	for i, first := range severe {
		for k, second := range further {
			d := healthy(fmt.Sprintf("case-%d-%d", i, k), "10.0.5.1")
			first(d)
			second(d)
			masters = append(masters, d)
		}
	}
	b := open(t, newAPI(masters, nil), "#/m/degraded", smallWindow)
	b.until(fmt.Sprintf(`document.querySelectorAll('.row .g.bad').length === %d`, len(severe)*len(further)+1))
	b.says(`.row[href$="/ordinary"]`, "Suspected")
	b.says(`.row[href$="/case-0-0"]`, "Blocked")
	b.lists(".row[aria-current] .w", "Degraded: replica 10.0.5.12:6379 is down")
}
