package site

import (
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/testbed"
)

// LocalProxy is the proxy of an application host.
type LocalProxy struct {
	URL *url.URL // from clients/app-url
	PID int

	file string
}

// StartLocalProxy runs the file from init on the test's own host, and waits until it accepts writes.
// Each call starts another proxy.
func (s *Site) StartLocalProxy() LocalProxy {
	const file = "proxy-" + Name + ".conf"
	clients := &Host{site: s, Dir: filepath.Join(s.Hosts[0].Dir, "../clients")}
	generated, err := url.Parse(strings.TrimSpace(clients.Read("app-url")))
	require.NoError(s.t, err)
	p := LocalProxy{URL: new(*generated)}
	// Parallel tests would share the generated address, and a Bed has too few ports for a fleet.
	const firstIP = 100
	_, port, _ := strings.Cut(s.Hosts[0].ProxyAddr, ":")
	p.URL.Host = s.Bed.IP(firstIP+s.localProxies) + ":" + port
	name := "local-proxy" + strconv.Itoa(s.localProxies)
	s.localProxies++
	addresses := []string{generated.Host, p.URL.Host}
	for _, h := range append([]*Host{s.Witness}, s.Hosts...) {
		if h != nil {
			addresses = append(addresses, filepath.Base(h.Dir), h.IP)
		}
	}
	clients.Write(name+".conf", strings.NewReplacer(addresses...).Replace(clients.Read(file)))
	process, err := s.Bed.Program(name, s.Bed.Programs.Ours, "proxy", clients.Path(name+".conf"))
	require.NoError(s.t, err)
	p.PID, p.file = process.PID(), clients.Path(name+".conf")
	s.Await(func() error {
		c, err := p.Connect()
		if err != nil {
			return err
		}
		defer c.Close()
		_, err = c.Do("DEL", "healthy")
		return err
	})
	return p
}

// Reload replaces a text in the proxy's file, and signals the proxy to read it.
func (p LocalProxy) Reload(old, text string) error {
	content, err := os.ReadFile(p.file)
	if err != nil {
		return err
	}
	err = os.WriteFile(p.file, []byte(strings.ReplaceAll(string(content), old, text)), 0o600)
	if err != nil {
		return err
	}
	return syscall.Kill(p.PID, syscall.SIGHUP)
}

// Connect connects as an application does.
func (p LocalProxy) Connect() (*testbed.Client, error) {
	c, err := testbed.DialTimeout(p.URL.Host, "", Patience)
	if err != nil {
		return nil, err
	}
	c.Timeout = Patience
	password, _ := p.URL.User.Password()
	err = c.Login(p.URL.User.Username(), password)
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}
