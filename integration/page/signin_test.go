package page

import (
	"fmt"
	"testing"

	"github.com/chromedp/cdproto/fetch"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// prompts are the browser's open prompts for a password.
type prompts struct {
	*tab
	open chan fetch.RequestID
}

func (b *tab) interceptPrompts() prompts {
	p := prompts{b, make(chan fetch.RequestID, 100)}
	require.NoError(b.t, chromedp.Listen(b.ctx, func(event any) {
		switch e := event.(type) {
		case *fetch.EventRequestPaused:
			go chromedp.Do(b.ctx, call(fetch.ContinueRequest, fetch.ContinueRequestParams{RequestID: e.RequestID})) // fails only after the request's timeout
		case *fetch.EventAuthRequired:
			p.open <- e.RequestID
		}
	}))
	b.do(call(fetch.Enable, fetch.EnableParams{HandleAuthRequests: new(true)}))
	return p
}

// enter waits for a prompt and fills it in. An empty user cancels it.
func (p prompts) enter(user, password string) {
	p.t.Helper()
	reply := &fetch.AuthChallengeResponse{Response: fetch.AuthChallengeResponseResponseProvideCredentials, Username: user, Password: password}
	if user == "" {
		reply.Response = fetch.AuthChallengeResponseResponseCancelAuth
	}
	select {
	case id := <-p.open:
		p.do(call(fetch.ContinueWithAuth, fetch.ContinueWithAuthParams{RequestID: id, AuthChallengeResponse: reply}))
	case <-p.ctx.Done():
		p.t.Fatal("the browser did not prompt for a password")
	}
}

// Rule: O-55.
func TestSignIn(t *testing.T) {
	tier.Gate(t)
	bed := fixture.Bed(t)
	c := fixture.Cluster(t, bed, testbed.ClusterOptions{Kinds: []testbed.Kind{testbed.Ours}, HTTP: true, Lines: []string{"user viewer on >old &* +@all", "user app on >app +ping"}})
	admin, err := c.Sentinels[0].Dial()
	require.NoError(t, err)
	defer admin.Close()
	setUser := func(rules ...string) {
		_, err := admin.Do(append([]string{"ACL", "SETUSER"}, rules...)...)
		require.NoError(t, err)
	}
	b := visit(t, fmt.Sprintf("http://127.0.0.1:%d", c.HTTP), "livez")
	p := b.interceptPrompts()
	setUser("default", "resetpass", ">admin")
	signIn := chromedp.Click(chromedp.CSS(".sign-in button"))

	b.do(chromedp.Navigate(b.url))
	p.enter("", "")
	b.says(".sign-in", "This Sentinel requires a user name and a password")
	b.do(signIn)
	p.enter("viewer", "wrong")
	p.enter("", "")
	b.says(".sign-in", "The user name or the password is wrong")
	b.accessible("sign-in")
	b.screenshots("sign-in")

	b.do(signIn)
	p.enter("app", "app")
	b.says(".sign-in", "NOPERM User app has no permissions to run the 'sentinel|masters' command")
	b.do(signIn)
	p.enter("viewer", "old")
	b.says("#stream", "live")
	b.says("#settings", "quorum")

	setUser("viewer", "resetpass", ">new")
	b.says(".sign-in", "no longer accepts your login")
	b.until(`document.querySelector('#stream').textContent === 'no access' && !document.querySelector('#servers')`)
	p.enter("viewer", "new")
	b.says("#stream", "live")
	require.Empty(t, p.open, "a poll has prompted for a password")
	b.calm()
}
