package page

import (
	"fmt"
	"net"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/rules/advice"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
	"gosentinel/sentinel/status"
)

const awkwardName = "it's `a b` \"c` $HOME"

// copies clicks the copy button that contains a text, and returns what the clipboard then pastes.
func (b *tab) copies(text string) string {
	b.t.Helper()
	b.do(call(emulation.SetFocusEmulationEnabled, emulation.SetFocusEmulationEnabledParams{Enabled: true}))
	b.until(`window.button = [...document.querySelectorAll('button[title=Copy]')].find(e => e.textContent.includes(` + quote(text) + `))`)
	at, err := chromedp.Run(b.ctx, chromedp.Evaluate[[]float64](`(r => [r.x + 9, r.y + 9])(button.getBoundingClientRect())`))
	require.NoError(b.t, err)
	b.do(chromedp.MouseClickXY(at[0], at[1]))
	b.until(`button.textContent.endsWith('copied')`)
	b.until(`window.field = document.body.appendChild(document.createElement('textarea')), field.focus(), true`)
	b.do(call(input.DispatchKeyEvent, input.DispatchKeyEventParams{Type: input.DispatchKeyEventTypeKeyDown, Commands: []string{"paste"}}))
	b.until(`field.value`)
	pasted, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](`field.remove(), field.value`))
	require.NoError(b.t, err)
	return pasted
}

// The tests of this file share the browser's clipboard, so they do not run in parallel.
//
// Rule: O-53a.
func TestCopyFromAnInsecureOrigin(t *testing.T) {
	d := healthy(awkwardName, "10.0.5.1")
	step := "Run " + advice.Gosentinel("ack", d.Name)
	d.FindingList = []status.Finding{{Code: "lost-writes", Level: status.FindingWarning, Step: step,
		Text: advice.Sentences(d.Name+" may have lost writes; "+advice.Gosentinel("status")+" has the details", step)}}
	d.Problems = status.ProblemsOf(d.FindingList)
	d.Diagnosis = d.Diagnose(nil)
	other := healthy("orders", "10.0.6.1")
	other.Why = "up; run " + advice.Gosentinel("ack", "orders")
	other.Ready, other.Verdict = false, status.VerdictNotReady
	a := newAPI([]*status.Detail{d, other}, nil)
	server := httptest.NewServer(a.handler())
	t.Cleanup(func() {
		a.cut(true)
		server.Close()
	})

	b := visit(t, strings.Replace(server.URL, "127.0.0.1", remoteHost, 1), "#/events")
	b.until(`!isSecureContext && !navigator.clipboard`)
	b.says("#list", "up; run gosentinel ack orders")
	b.until("location.hash = '#/m/' + encodeURIComponent(" + quote(d.Name) + "), true")
	out, err := exec.Command("sh", "-c", "set -- "+b.copies(" ack 'it")+`; printf '[%s]' "$@"`).Output()
	require.NoError(t, err)
	require.Equal(t, "[gosentinel][ack]["+d.Name+"]", string(out))
	b.until(`document.querySelectorAll('.problem button').length === 2`)
	b.until(`!document.body.innerText.replaceAll(` + quote(d.Name) + `, '').replace(/.*(explain|failover) .*/g, '').includes('\x60')`)
	b.calm()
}

// The Sentinel has a port that is not the default, and its executable is not named gosentinel.
//
// Rule: O-53a.
func TestCopiedCommandsRun(t *testing.T) {
	tier.Gate(t)
	const name = "a`id`$HOME`" // a real Sentinel rejects spaces and quotes
	bed := fixture.Bed(t)
	master, err := bed.Redis("master", testbed.RedisOptions{})
	require.NoError(t, err)
	replica, err := bed.Redis("replica", testbed.RedisOptions{Lines: []string{fmt.Sprintf("replicaof %s %d", master.Host, master.Port)}})
	require.NoError(t, err)
	dashboard := fmt.Sprintf("127.0.0.1:%d", bed.Port())
	_, err = bed.Sentinel("sentinel", testbed.SentinelOptions{Lines: []string{
		"#gosentinel http " + dashboard,
		fmt.Sprintf("sentinel monitor %q %s %d 1", name, master.Host, master.Port),
		fmt.Sprintf("sentinel down-after-milliseconds %q 1000", name),
		fmt.Sprintf("sentinel known-replica %q %s %d", name, replica.Host, replica.Port),
	}})
	require.NoError(t, err)
	fixture.Until(t, patience, func() error {
		conn, err := net.Dial("tcp", dashboard)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	paste := func(line string) string {
		require.True(t, strings.HasPrefix(line, filepath.Base(bed.Programs.Ours)+" "), line)
		shell := exec.Command("sh", "-c", line)
		shell.Env = []string{"PATH=" + filepath.Dir(bed.Programs.Ours) + ":" + os.Getenv("PATH")}
		out, _ := shell.CombinedOutput() // the status of explain is that of the master
		return string(out)
	}

	b := visit(t, "http://"+dashboard, "")
	require.Contains(t, paste(b.copies(" explain ")), master.Addr())
	replica.Kill()
	line := b.copies(" forget replica ")
	t.Log(line, "\n", paste(line))
	b.until(`!document.querySelector('#servers').textContent.includes(` + quote(replica.Addr()) + `)`)
	b.calm()
}
