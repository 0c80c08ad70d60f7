package clients

import (
	"fmt"
	"net/url"
	"strings"

	"gosentinel/internal/testkit/testbed"
)

// masterName is also in the programs in testdata.
const masterName = "mymaster"

// endpoint is all that an application knows about its group: a proxy or Sentinels.
type endpoint struct {
	proxy          string
	user, password string // of the proxy, if it requires a login
	ownProxy       bool   // no other application uses the proxy
	alone          bool   // the proxy is in cluster mode, which has no client-side caching
	sentinels      []string
	database       int // separates frameworks, whose key names are fixed
}

// url returns "" without a proxy.
func (e endpoint) url() string {
	if e.proxy == "" {
		return ""
	}
	u := url.URL{Scheme: "redis", Host: e.proxy}
	if e.database != 0 {
		u.Path = fmt.Sprint("/", e.database)
	}
	if e.user != "" {
		u.User = url.UserPassword(e.user, e.password)
	}
	return u.String()
}

// env returns the start of a command line that passes the endpoint to a program in testdata.
func (e endpoint) env() []string {
	return []string{"env", "URL=" + e.url(), "SENTINELS=" + strings.Join(e.sentinels, ","), fmt.Sprint("DB=", e.database)}
}

// dial connects to the proxy or the master.
func (e endpoint) dial() (*testbed.Client, error) {
	if e.proxy == "" {
		return testbed.DialMaster(e.sentinels[0], masterName, patience)
	}
	c, err := testbed.DialTimeout(e.proxy, "", patience)
	if err != nil || e.user == "" {
		return c, err
	}
	return c, c.Login(e.user, e.password)
}
