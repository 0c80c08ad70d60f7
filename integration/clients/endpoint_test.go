package clients

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/url"
	"os"
	"strings"

	"gosentinel/internal/testkit/testbed"
)

// masterName is also in the programs in testdata.
const masterName = "mymaster"

// endpoint is all that an application knows about its group: a proxy or Sentinels.
type endpoint struct {
	proxy                  string
	user, password, caFile string // of the proxy, if it has TLS
	ownProxy               bool   // no other application uses the proxy
	balanced               bool   // the address is that of HAProxy, which spreads connections over several proxies
	alone                  bool   // the proxy is in cluster mode, which has no client-side caching
	sentinels              []string
	database               int // separates frameworks, whose key names are fixed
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
	if e.caFile != "" {
		u.Scheme, u.User = "rediss", url.UserPassword(e.user, e.password)
	}
	return u.String()
}

// env returns the start of a command line that passes the endpoint to a program in testdata.
func (e endpoint) env() []string {
	env := []string{"env", "URL=" + e.url(), "SENTINELS=" + strings.Join(e.sentinels, ","), fmt.Sprint("DB=", e.database)}
	if e.caFile != "" {
		env = append(env, "SSL_CERT_FILE="+e.caFile, "NODE_EXTRA_CA_CERTS="+e.caFile)
	}
	return env
}

// tls returns nil without TLS.
func (e endpoint) tls() *tls.Config {
	if e.caFile == "" {
		return nil
	}
	host, _, _ := net.SplitHostPort(e.proxy)
	config := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: host}
	config.RootCAs.AppendCertsFromPEM(must(os.ReadFile(e.caFile)))
	return config
}

// dial connects to the proxy or the master.
func (e endpoint) dial() (*testbed.Client, error) {
	if e.proxy == "" {
		return testbed.DialMaster(e.sentinels[0], masterName, patience)
	}
	if e.caFile == "" {
		return testbed.DialTimeout(e.proxy, "", patience)
	}
	conn, err := tls.Dial("tcp", e.proxy, e.tls())
	if err != nil {
		return nil, err
	}
	c := testbed.NewClient(conn)
	c.Timeout = patience
	return c, c.Login(e.user, e.password)
}
