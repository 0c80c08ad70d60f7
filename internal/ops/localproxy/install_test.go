package localproxy

import (
	"context"
	"crypto/rand"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const example = "listen 127.0.0.1:28001\nmaster m\nsentinel 127.0.0.1:1\nmaster-pass secret\n"

func saved(t *testing.T, name, text string) string {
	path := filepath.Join(t.TempDir(), name)
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// Rule: M-69.
func TestPrepareKeepsTheAddressesAndTheGroup(t *testing.T) {
	installed, err := prepare(saved(t, "proxy-m.conf", example), file{}, Options{Listen: []string{"127.0.0.1:28002", "unix:/run/a b"}})
	require.NoError(t, err)
	require.Equal(t, []string{"127.0.0.1:28002", "unix:/run/a b"}, installed.Listen)

	require.Equal(t, example, file{text: example}.listeningOn([]string{"127.0.0.1:28001"}), "nothing else changes")

	moved, rotated := strings.Replace(example, ":1\n", ":2\n", 1), strings.Replace(example, "secret", "new", 1)
	fromWindows := "\ufeff" + strings.ReplaceAll(example, "\n", "\r\n")
	for _, text := range []string{example, moved, rotated, fromWindows} {
		next, err := prepare(saved(t, "proxy-m.conf", text), installed, Options{})
		require.NoError(t, err, text)
		require.Equal(t, installed.Listen, next.Listen, text)
	}

	other := saved(t, "proxy-m.conf", strings.Replace(moved, "secret", "new", 1))
	_, err = prepare(other, installed, Options{})
	require.ErrorContains(t, err, "belongs to another group")
	_, err = prepare(other, installed, Options{Force: true})
	require.NoError(t, err)
}

// Rule: M-69.
func TestBadFilesAreRefusedBeforeAnyChange(t *testing.T) {
	busy, err := net.Listen("unix", filepath.Join(t.TempDir(), "busy"))
	require.NoError(t, err)
	defer busy.Close()
	t.Setenv("PATH", "") // no test may reach this machine's systemd
	for _, tc := range []struct {
		name, text, want string
		listen           []string
	}{
		{"m.conf", example, "must be named proxy-NAME.conf", nil},
		{"proxy-absent.conf", "", "missing required option", nil},
		{"proxy-absent.conf", example + "tls-client-data !\n", "proxy-absent.conf:5: tls-client-data: expected the content of a PEM file", nil},
		{"proxy-absent.conf", example + "tls-client-data AAAA\n", "needs a certificate and its key", nil},
		{"proxy-absent.conf", example + "tls-ca-cert-data AAAA\n", "has no certificate", nil},
		{"proxy-absent.conf", example, "listen: ", []string{"127.0.0.1:70000"}},
		{"proxy-absent.conf", example, "cannot listen on", []string{"unix:" + filepath.Join(t.TempDir(), "absent", "socket")}},
		{"proxy-absent.conf", example, "cannot listen on", []string{"mistyped..name:28001"}}, // too malformed for a DNS query
		{"proxy-absent.conf", example, "another program listens", []string{"unix:" + busy.Addr().String()}},
	} {
		_, err := Install(t.Context(), saved(t, tc.name, tc.text), Options{Listen: tc.listen})
		require.ErrorContains(t, err, tc.want)
	}
}

// Rule: M-69.
func TestTrialNamesTheUnreachableSentinel(t *testing.T) {
	f, err := parseFile("proxy-m.conf", example)
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	require.ErrorContains(t, try(ctx, f.Settings), "127.0.0.1:1")
}

// The service's sandbox can write to no other directory, and this one exists only while it runs.
//
// Rule: M-69.
func TestSocketMayBeInTheRuntimeDirectoryOfAStoppedService(t *testing.T) {
	require.NoError(t, unit("absent").checkAddress("unix:/run/gosentinel-proxy-absent/socket"))
	require.ErrorContains(t, unit("absent").checkAddress("unix:/run/gosentinel-proxy-absent/typo/socket"), "cannot listen on")
}

// Root can listen in these directories, but not the service.
//
// Rule: M-69.
func TestSocketElsewhereIsRefused(t *testing.T) {
	for _, dir := range []string{t.TempDir(), "/run/gosentinel-proxy-other-absent"} {
		require.ErrorContains(t, unit("absent").checkAddress("unix:"+dir+"/socket"), "--listen unix:/run/gosentinel-proxy-absent/socket")
	}
	require.NoError(t, unit("absent").checkAddress("unix:@gosentinel-test-"+rand.Text()), "an abstract socket has no directory")
	require.NoError(t, unit("absent").checkAddress("127.0.0.1:0"))
}
