package production

import (
	"errors"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

func needsCelery(t *testing.T) {
	_, err := os.Stat("/usr/lib/python3/dist-packages/celery")
	fixture.Needs(t, err == nil, "python3-celery")
}

// startCelery runs a worker and a producer through the first host's proxy. The returned function waits until
// the worker has finished further tasks. It does not count lost tasks, because a restart closes the
// connections, and Celery can then lose a task even without a proxy.
func (s *site) startCelery(group, prefix string) (awaitTasks func()) {
	clients := filepath.Join(s.bed.Dir, group, "clients")
	address, err := url.Parse(read(s.t, clients+"/url"))
	require.NoError(s.t, err)
	address.Host = net.JoinHostPort(s.hosts[0].IP, address.Port())
	address.Path, address.RawQuery = "/0", "ssl_cert_reqs=required" // as the manual says for a URL with TLS
	log, err := os.OpenFile(filepath.Join(s.bed.Dir, "celery.log"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	require.NoError(s.t, err)
	defer log.Close()
	for _, args := range [][]string{{"worker", "celery"}, {"task"}} {
		cmd := exec.Command("/usr/bin/python3", append([]string{"../clients/testdata/frameworks/celeryapp.py"}, args...)...)
		cmd.Env = append(os.Environ(), "URL="+address.String(), "DB=0", "PREFIX="+prefix, "SSL_CERT_FILE="+clients+"/ca.crt")
		cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = log, log, &syscall.SysProcAttr{Setpgid: true}
		require.NoError(s.t, cmd.Start())
		s.t.Cleanup(func() {
			_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // it may have exited
			_ = cmd.Wait()                                      // it reports that signal
		})
	}
	finished := func() int { return strings.Count(read(s.t, log.Name()), "done task ") }
	awaitTasks = func() {
		wanted := finished() + 10
		require.NoError(s.t, testbed.Until(patience, func() error {
			if finished() < wanted {
				text := read(s.t, log.Name())
				return errors.New("Celery finishes no tasks: " + text[max(0, len(text)-2000):])
			}
			return nil
		}))
		s.t.Logf("Celery has finished %d tasks", finished())
	}
	awaitTasks()
	return awaitTasks
}

// operatorFiles returns the digests of the files that an upgrade must leave as they are. It adds the local proxies' secrets.
func (s *site) operatorFiles(group string) string {
	return s.run("(cd " + group + " && sha256sum *.conf *.env profile private/* | grep -v private/local-proxy)")
}
