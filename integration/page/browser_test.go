package page

import (
	"context"
	"errors"
	"flag"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
)

// patience is how long a condition may take on a busy machine. A Sentinel that is
// stopped for two seconds there judges nothing for 30 s.
const patience = time.Minute

// browser is the one that all tests share; nil where there is none.
var browser context.Context

func TestMain(m *testing.M) {
	flag.Parse()
	os.Exit(run(m))
}

func run(m *testing.M) int {
	ctx, stop, err := StartChromium("127.0.0.1")
	if errors.Is(err, exec.ErrNotFound) {
		return fixture.Main(m)
	}
	if err != nil {
		panic(err)
	}
	defer stop()
	browser = ctx
	return fixture.Main(m)
}

// tab is one page in the browser, and all that it complained about.
type tab struct {
	t   *testing.T
	ctx context.Context
	url string

	mu       sync.Mutex
	asked    []string // addresses of all requests
	troubles []string // exceptions, and errors of the console but answers that were refused: what breaks the policy is among them
}

// open shows the page of an API at a hash, in a tab of its own, after what else is to
// be done to that.
func open(t *testing.T, a *api, hash string, before ...chromedp.Action[chromedp.Void]) *tab {
	t.Helper()
	server := httptest.NewServer(a.handler())
	t.Cleanup(func() {
		a.cut(true)
		server.Close()
	})
	return visit(t, server.URL, hash, before...)
}

// visit is open for a server that runs.
func visit(t *testing.T, url, hash string, before ...chromedp.Action[chromedp.Void]) *tab {
	t.Helper()
	fixture.Needs(t, browser != nil, "chromium")
	ctx, closeTab := chromedp.NewContext(browser)
	b := &tab{t: t, url: url}
	var end context.CancelFunc
	b.ctx, end = context.WithTimeout(ctx, 4*patience)
	t.Cleanup(func() {
		end()
		closeTab()
	})
	require.NoError(t, chromedp.Do(ctx))
	require.NoError(t, chromedp.Listen(b.ctx, b.hear))
	b.do(before...)
	// High enough for all of a master: a table that is not on the screen does not ask.
	b.do(chromedp.EmulateViewport(1200, 2300), chromedp.Navigate(url+"/"+hash))
	return b
}

func (b *tab) hear(event any) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch e := event.(type) {
	case *network.EventRequestWillBeSent:
		b.asked = append(b.asked, e.Request.URL)
	case *runtime.EventExceptionThrown:
		b.troubles = append(b.troubles, (&chromedp.ExceptionError{ExceptionDetails: e.ExceptionDetails}).Error())
	case *log.EventEntryAdded:
		if e.Entry.Level == log.EntryLevelError && e.Entry.Source != log.EntrySourceNetwork {
			b.troubles = append(b.troubles, string(e.Entry.Source)+": "+e.Entry.Text+" "+e.Entry.URL)
		}
	}
}

// calm fails if the page threw, broke its policy, or asked another host.
func (b *tab) calm() {
	b.t.Helper()
	b.mu.Lock()
	defer b.mu.Unlock()
	require.Empty(b.t, b.troubles)
	require.NotEmpty(b.t, b.asked)
	for _, url := range b.asked {
		require.True(b.t, strings.HasPrefix(url, b.url+"/") || strings.HasPrefix(url, "data:"), url)
	}
}

// call makes an action of a command of the browser's protocol.
func call[P, R any](command cdp.Command[P, R], params P) chromedp.Action[chromedp.Void] {
	return chromedp.Func(func(ctx context.Context, t *chromedp.Target) error {
		_, err := cdp.Call(ctx, t, command, params)
		return err
	})
}

func (b *tab) do(actions ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	require.NoError(b.t, chromedp.Do(b.ctx, actions...))
}

// until waits for an expression to be true in the page.
func (b *tab) until(expression string) {
	b.t.Helper()
	ctx, end := context.WithTimeout(b.ctx, patience)
	defer end()
	_, err := chromedp.Run(ctx, chromedp.Evaluate[bool](`new Promise(done => { const look = () => (`+expression+`) ? done(true) : setTimeout(look, 20); look(); })`, chromedp.EvalAwaitPromise))
	if err == nil {
		return
	}
	text, _ := chromedp.Run(b.ctx, chromedp.Evaluate[string](`document.body.innerText.slice(0, 3000)`))
	b.mu.Lock()
	defer b.mu.Unlock()
	require.NoError(b.t, err, "%s\n%s\n%v", expression, text, b.troubles)
}

// says waits until what a selector finds holds a text.
func (b *tab) says(selector, text string) {
	b.t.Helper()
	b.until(`[...document.querySelectorAll(` + quote(selector) + `)].some(e => e.textContent.replace(/\s+/g, ' ').includes(` + quote(text) + `))`)
}

// press is a key as a keyboard sends it: if the page acts on it, no character comes.
func press(key string) chromedp.Action[chromedp.Void] {
	return call(input.DispatchKeyEvent, input.DispatchKeyEventParams{Type: input.DispatchKeyEventTypeKeyDown, Key: key, Text: key})
}

// theme is light or dark, as if the system said so.
func theme(name string) chromedp.Action[chromedp.Void] {
	return call(emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: name}}})
}

func quote(s string) string { return "`" + strings.ReplaceAll(s, "`", "\\`") + "`" }
