package integration

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// A master whose name is not UTF-8 fails over with HTTP and history on, and its
// report is found after a restart.
//
// Rule: O-7a, O-26a, O-41.
func TestFailoverOfANameThatIsNotUTF8(t *testing.T) {
	t.Parallel()
	const name, patience = "caf\xe9", time.Minute
	c := fixture.Cluster(t, fixture.Bed(t), testbed.ClusterOptions{DownAfter: fixture.ShortDownAfter, Name: name, Replicas: 1, Kinds: []testbed.Kind{testbed.Ours}, HTTP: true})
	s := c.Sentinels[0]
	serves := func(path, want string) {
		t.Helper()
		fixture.Until(t, patience, func() error {
			r, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d%s", c.HTTP, path))
			if err != nil {
				return err
			}
			defer r.Body.Close()
			body, err := io.ReadAll(r.Body)
			if err == nil && (r.StatusCode != http.StatusOK || !utf8.Valid(body) || !strings.Contains(string(body), want)) {
				err = fmt.Errorf("%s: status %d without %s: %.300q", path, r.StatusCode, want, body)
			}
			return err
		})
	}
	old, err := c.Master()
	require.NoError(t, err)
	fixture.Until(t, patience, func() error {
		if v, err := s.Do("SENTINEL", "EXPLAIN", name, "JSON"); err != nil || !strings.Contains(v.Str, `"ready":true`) {
			return fmt.Errorf("not ready: %q, %v", v.Str, err)
		}
		return nil
	})
	old.Kill()
	promoted, err := c.Agree(old, patience)
	require.NoError(t, err)
	serves("/metrics", `gosentinel_master_failovers_total{master_name="caf\\xe9",result="switched"} 1`)
	serves("/master/caf%E9", promoted.Addr())
	serves("/api/v1/masters/caf%5Cxe9/views", `"master":"caf\\xe9"`)
	require.NotContains(t, s.Tail(1<<20), "Internal error")

	require.True(t, s.Stop(patience))
	require.NoError(t, s.Up())
	serves("/api/v1/reports?result=switched&master=caf%5Cxe9", `"master":"caf\\xe9"`)
	v, err := s.Do("SENTINEL", "HISTORY", name)
	require.NoError(t, err)
	require.NotEmpty(t, v.Elems)
	require.Contains(t, v.Elems[0].Str, name+": switched from "+old.Addr())
}
