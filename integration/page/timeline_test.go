package page

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/tier"
	"gosentinel/sentinel/status"
)

// timelineFaults draws each report, and lists the texts and axis breaks that touch each other or leave the drawing.
// It renders the component directly, because a navigation per report takes seconds on a busy machine.
const timelineFaults = `(async reports => {
	const { h, render } = await import('preact');
	const { Lanes } = await import(document.querySelector('script[type=module]').src.replace('app.mjs', 'lanes.mjs'));
	const box = document.body.appendChild(document.createElement('div'));
	const touch = (a, b) => a.x < b.x + b.width + 2 && b.x < a.x + a.width + 2 && Math.abs(a.y + a.height / 2 - b.y - b.height / 2) < 10;
	return reports.flatMap(report => {
		render(h(Lanes, { report, us: 'us', title: 'Failover' }), box);
		const svg = box.querySelector('svg');
		const parts = [...svg.querySelectorAll('text, path.mute')].map(e => [e.textContent || 'axis break', e.getBBox()]);
		const faults = parts.flatMap(([text, a], i) => [
			...parts.slice(0, i).filter(([, b]) => touch(a, b)).map(([other]) => other + ' touches ' + text),
			...a.x + a.width > svg.viewBox.baseVal.width ? [text + ' is cut off'] : []]);
		if (!parts.some(([text]) => text === 'switch')) faults.push('the switch has no label');
		return faults.map(fault => 'report ' + report.id + ': ' + fault);
	});
})`

// The last marks move across the end of the axis, where labels change sides and the scale is compressed.
//
// Rule: O-54.
func TestTimelineLabelsDoNotOverlap(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	fixture.Admit(t)
	var reports []status.Report
	for _, agreedUS := range []int64{2400, 950_000, 28_400_000} {
		for _, percent := range []int64{101, 103, 104, 105, 106, 108, 140, 900, 9000} {
			endUS := agreedUS * percent / 100
			reports = append(reports, status.Report{
				ID: fmt.Sprint(len(reports)), Master: "orders", Cause: "down", Role: "voter", Result: "switched",
				From: "10.0.5.12:6379", To: "10.0.5.11:6379", Began: moment(time.Now()), Phases: map[string]int64{"detect_us": 2e6, "agree_us": agreedUS},
				Marks: []status.Mark{{Code: "sdown", Who: "us"}, {At: agreedUS * 96 / 100, Code: "odown", Who: "us"},
					{At: (agreedUS + endUS) / 2, Code: "voted", Who: "us"}, {At: endUS, Code: "switched", Who: "us"}},
			})
		}
	}
	arguments, err := json.Marshal(reports)
	require.NoError(t, err)
	b := open(t, newAPI([]*status.Detail{healthy("orders", "10.0.5.1")}, nil), "")
	b.says("h1", "orders")
	for _, widthPixels := range []int64{1440, 720} { // a phone shows a list instead
		b.do(chromedp.EmulateViewport(widthPixels, 900))
		faults, err := chromedp.Run(b.ctx, chromedp.Evaluate[[]string](timelineFaults+"("+string(arguments)+")", chromedp.EvalAwaitPromise))
		require.NoError(t, err)
		require.Empty(t, faults, "at %d px", widthPixels)
	}
	b.calm()
}
