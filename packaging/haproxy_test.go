package packaging

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/testbed"
)

// named answers each connection to a port with a name, and closes it.
func named(t *testing.T, port, name string) {
	l, err := net.Listen("tcp", "127.0.0.1:"+port)
	require.NoError(t, err)
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = io.WriteString(c, name)
			c.Close()
		}
	}()
}

var state = regexp.MustCompile(`address=([^;]+); port=(\d+)`)

// HAProxy tells with each check which server it means, and goes where the answers
// lead; with no replica left those who read are led to the master.
//
// Rule: O-23.
func TestHAProxy(t *testing.T) {
	needs(t, "haproxy")
	text := read(t, "deploy/haproxy/haproxy.cfg")
	t.Run("as it stands", func(t *testing.T) { follows(t, text, "") })
	t.Run("with a password", func(t *testing.T) {
		with := strings.Replace(text, "# http-check send ", "http-check send ", 1)
		require.NotEqual(t, text, with)
		follows(t, with, "Basic dTpw")
	})
}

// follows runs HAProxy with a configuration, and has the master change. For the
// master the Sentinel wants to be asked with this authorization.
func follows(t *testing.T, text, authorization string) {
	bed, err := testbed.New(testbed.Programs{})
	require.NoError(t, err)
	defer bed.Close()
	master, replicas := strconv.Itoa(bed.Port()), strconv.Itoa(bed.Port())
	text = strings.NewReplacer("bind :6379", "bind 127.0.0.1:"+master, "bind :6380", "bind 127.0.0.1:"+replicas).Replace(text)
	ports := map[string]string{}
	for _, n := range []string{"1", "2", "3"} {
		ports[n] = strconv.Itoa(bed.Port())
		named(t, ports[n], n)
		text = strings.ReplaceAll(text, "10.0.0."+n+":6379", "127.0.0.1:"+ports[n])
	}

	var now atomic.Pointer[[2]string] // the number of the master, those of the replicas
	now.Store(&[2]string{"1", "23"})
	door := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		m := state.FindStringSubmatch(r.Header.Get("X-Haproxy-Server-State"))
		kind := map[string]int{"/master/mymaster": 0, "/replica/mymaster": 1}[r.URL.Path]
		if kind == 0 && r.Header.Get("Authorization") != authorization {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		for _, n := range now.Load()[kind] {
			if m != nil && m[1] == "127.0.0.1" && m[2] == ports[string(n)] {
				return
			}
		}
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer door.Close()
	_, doorPort, err := net.SplitHostPort(door.Listener.Addr().String())
	require.NoError(t, err)
	text = strings.ReplaceAll(text, "port 36379", "port "+doorPort)

	file := filepath.Join(t.TempDir(), "haproxy.cfg")
	require.NoError(t, os.WriteFile(file, []byte(text+"\n"), 0o600))
	p, err := bed.Program("haproxy", "env", "SENTINEL_BASIC=dTpw", "haproxy", "-db", "-f", file)
	require.NoError(t, err)
	leads := func(port, to string) {
		t.Helper()
		seen := 0 // in a row, so that each of three servers has had its turn
		require.NoError(t, testbed.Until(20*time.Second, func() error {
			c, err := net.DialTimeout("tcp", "127.0.0.1:"+port, time.Second)
			if err != nil {
				return err
			}
			defer c.Close()
			_ = c.SetDeadline(time.Now().Add(time.Second))
			name, _ := io.ReadAll(c)
			if len(name) != 1 || !strings.Contains(to, string(name)) {
				seen = 0
				return fmt.Errorf("led to %q, not to one of %s", name, to)
			}
			if seen++; seen < 6 {
				return fmt.Errorf("led to %q only %d times", name, seen)
			}
			return nil
		}), p.Tail(4096))
	}
	leads(master, "1")
	leads(replicas, "23")
	now.Store(&[2]string{"2", ""})
	leads(master, "2")
	leads(replicas, "2")
}
