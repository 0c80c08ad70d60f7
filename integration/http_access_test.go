package integration

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// The expectations are what a PSUBSCRIBE client of Redis Sentinel 8.8 experiences.
//
// Rule: O-16a.
func TestLongRequestsLoseAccessLikeSubscribers(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	port, users := bed.Port(), filepath.Join(t.TempDir(), "users.acl")
	require.NoError(t, os.WriteFile(users, nil, 0o600))
	s := must(bed.Sentinel("s", testbed.SentinelOptions{Lines: []string{
		fmt.Sprintf("sentinel monitor mm 127.0.0.1 %d 2", bed.Port()), "aclfile " + users, fmt.Sprint("#gosentinel http ", port), "#gosentinel http-pprof yes",
	}}))
	awaitHTTP(t, nil, fmt.Sprintf("http://127.0.0.1:%d/livez", port), 200, "ok")
	run := func(commands string) {
		for command := range strings.SplitSeq(commands, ";") {
			must(s.Do(strings.Fields(command)...))
		}
	}
	client := http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	url := fmt.Sprintf("http://viewer:pw@127.0.0.1:%d", port)
	const addViewer = "ACL SETUSER viewer reset on >pw &* +@all"

	for i, tc := range []struct {
		commands string
		ends     bool
	}{
		{"ACL DELUSER viewer", true},
		{"ACL DELUSER viewer;" + addViewer, true},
		{"ACL SETUSER viewer resetchannels", true},
		{"ACL SETUSER viewer resetchannels &+sdown", true},
		{"ACL LOAD", true},
		{"CLIENT KILL USER viewer", true},
		{"CLIENT KILL TYPE pubsub", true},
		{"ACL SETUSER viewer off", false},
		{"ACL SETUSER viewer resetpass >new", false},
		{"ACL SETUSER viewer -@all", false},
		{addViewer, false},
		{"ACL SETUSER other on resetchannels;CLIENT KILL USER other;ACL DELUSER other", false},
		{"CLIENT KILL TYPE normal", false},
	} {
		run(addViewer)
		stream := must(client.Get(url + "/api/v1/events"))
		require.Equal(t, http.StatusOK, stream.StatusCode)
		change := fmt.Sprint("parallel-syncs ", 100+i)
		run(tc.commands + ";SENTINEL SET mm " + change)
		lines, received := bufio.NewScanner(stream.Body), false
		for !received && lines.Scan() {
			received = strings.Contains(lines.Text(), change)
		}
		stream.Body.Close()
		require.Equal(t, !tc.ends, received, tc.commands)
		if tc.ends {
			require.ErrorIs(t, lines.Err(), io.ErrUnexpectedEOF, tc.commands)
		}
	}

	run(addViewer)
	for _, profile := range []string{"profile", "trace", "heap"} {
		ended := make(chan error, 1)
		go func() {
			r, err := client.Get(url + "/debug/pprof/" + profile + "?seconds=5")
			if err == nil {
				_, err = io.ReadAll(r.Body)
				r.Body.Close()
			}
			ended <- err
		}()
		fixture.Until(t, 5*time.Second, func() error {
			if must(s.Do("CLIENT", "KILL", "USER", "viewer", "TYPE", "normal")).Int == 0 {
				return fmt.Errorf("CLIENT KILL finds no %s request", profile)
			}
			return nil
		})
		require.ErrorContains(t, <-ended, "EOF", profile)
	}
}
