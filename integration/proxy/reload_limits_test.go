package proxy

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
)

// Rule: P-8, P-92, P-114.
func TestReloadChangesBufferLimitsAndHTTP(t *testing.T) {
	t.Parallel()
	l := prepare(t)
	l.up(t)
	addr, web, file := address(l.bed), address(l.bed), filepath.Join(l.bed.Dir, "proxy.conf")
	configure := func(lines string) {
		common := "listen " + addr + "\nmaster mm\nhold 60000\nsentinel " + l.sentinel.Addr() + "\n"
		require.NoError(t, os.WriteFile(file, []byte(common+lines), 0o644))
	}
	configure("")
	p, err := l.bed.Program("proxy", l.bed.Programs.Ours, "proxy", file)
	require.NoError(t, err)
	fixture.Logged(t, p, "routing to master")
	d := &door{p, addr}
	// A transaction is buffered in the proxy until EXEC.
	queue := func() error {
		c, err := d.dial()
		if err != nil {
			return err
		}
		defer c.Close()
		_, err = c.Do("MULTI")
		for i := 0; i < 64 && err == nil; i++ {
			_, err = c.Do("SET", "key", strings.Repeat("x", 8<<10))
		}
		return err
	}
	require.NoError(t, queue())
	for _, option := range []string{"client-buffer-limit", "total-buffer-limit"} {
		configure(option + " 128kb\nhttp " + web + "\n")
		p.Signal(syscall.SIGHUP)
		fixture.Until(t, patience, func() error {
			if queue() == nil || !strings.Contains(p.Tail(1<<20), "closing a client that exceeds "+option) {
				return os.ErrNotExist
			}
			return nil
		})
	}
	awaitHTTP(t, web+"/metrics", 200, "gosentinel_proxy_closed_clients_total{reason=\"buffer-limit\"} ")
	require.Error(t, httpShows(web+"/metrics", 200, "{reason=\"buffer-limit\"} 0\n"))
	configure("")
	p.Signal(syscall.SIGHUP)
	fixture.Until(t, patience, queue)
}
