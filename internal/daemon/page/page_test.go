package page

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// get asks a fresh Handler.
func get(method, target string, header ...string) *http.Response {
	r := httptest.NewRequest(method, target, nil)
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	w := httptest.NewRecorder()
	Handler().ServeHTTP(w, r)
	return w.Result()
}

// Rule: O-15, O-4.
func TestHeaders(t *testing.T) {
	asset := "/assets/" + build().version + "/app.mjs"
	for _, tc := range []struct {
		name, method, target string
		status               int
		cache, mediaType     string
	}{
		{"the page", "GET", "/", 200, "no-store", "text/html; charset=utf-8"},
		{"only its head", "HEAD", "/", 200, "no-store", "text/html; charset=utf-8"},
		{"a module", "GET", asset, 200, "public, max-age=31536000, immutable", "text/javascript; charset=utf-8"},
		{"an asset of another version", "GET", "/assets/0123456789abcdef/app.mjs", 404, "no-store", "text/plain; charset=utf-8"},
		{"the page as an asset", "GET", strings.Replace(asset, "app.mjs", "index.html", 1), 404, "no-store", "text/plain; charset=utf-8"},
		{"what is not there", "GET", "/index.html", 404, "no-store", "text/plain; charset=utf-8"},
		{"a change", "POST", "/", 405, "no-store", "text/plain; charset=utf-8"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			got := get(tc.method, tc.target)
			h := got.Header
			require.Equal(t, tc.status, got.StatusCode)
			require.Equal(t, tc.cache, h.Get("Cache-Control"))
			require.Equal(t, tc.mediaType, h.Get("Content-Type"))
			require.Equal(t, "nosniff", h.Get("X-Content-Type-Options"))
			require.Equal(t, "no-referrer", h.Get("Referrer-Policy"))
			require.Equal(t, "DENY", h.Get("X-Frame-Options"))
			require.Equal(t, "same-origin", h.Get("Cross-Origin-Resource-Policy"))
			require.Regexp(t, `^default-src 'none'; script-src 'self' 'sha256-[\w+/]{43}='; style-src 'self'; img-src 'self' data:; connect-src 'self'; `+
				`base-uri 'none'; form-action 'none'; frame-ancestors 'none'$`, h.Get("Content-Security-Policy"))
			require.Empty(t, h.Get("Access-Control-Allow-Origin"))
			if tc.status == http.StatusMethodNotAllowed {
				require.Equal(t, "GET, HEAD", h.Get("Allow"))
			}
		})
	}
}

// All that the page and its files name is served, and nothing is from elsewhere.
//
// Rule: O-50.
func TestNothingFromElsewhere(t *testing.T) {
	s := build()
	named := regexp.MustCompile(`\./assets/`+s.version+`/([\w.-]+)`).FindAllSubmatch(s.document, -1)
	require.NotEmpty(t, named)
	for _, m := range named {
		require.Contains(t, s.assets, string(m[1]))
	}
	imports := regexp.MustCompile(`from '\./([\w.-]+)'`)
	for name, file := range s.assets {
		for _, m := range imports.FindAllSubmatch(file.text, -1) {
			require.Contains(t, s.assets, string(m[1]), "%s imports it", name)
		}
		if path.Ext(name) != ".txt" {
			require.NotRegexp(t, `(src|href|import|url)[=( ]*["']?https?:`, string(file.text), name)
		}
	}
}

// Rule: O-50.
func TestSizes(t *testing.T) {
	own, sent := 0, 0
	for name, file := range build().assets {
		require.Less(t, bytes.Count(file.text, []byte("\n")), 600, name)
		if path.Ext(name) != ".mjs" {
			continue
		}
		if _, err := embedded.Open("assets/" + name); err == nil {
			own += len(file.text)
		}
		got := get("GET", "/assets/"+build().version+"/"+name, "Accept-Encoding", "gzip")
		require.Equal(t, "gzip", got.Header.Get("Content-Encoding"))
		unpacked, err := gzip.NewReader(got.Body)
		require.NoError(t, err)
		text, err := io.ReadAll(unpacked)
		require.NoError(t, err)
		require.Equal(t, file.text, text)
		sent += len(file.packed)
	}
	t.Logf("own modules: %d bytes; all as they are sent: %d", own, sent)
	require.LessOrEqual(t, own, 68_000)
	require.LessOrEqual(t, sent, 36_000)
}

// Rule: O-50.
func TestOnlyCommentsAreRemoved(t *testing.T) {
	const code = "html`\n  <//>`; g('https://host');\n/** doc */ f();"
	require.Equal(t, "\n\n"+code, comment.ReplaceAllString("// file\n  /** doc */\n"+code+" // why", ""))
}

// Rule: O-50: libraries are as their checksums say.
func TestLibraries(t *testing.T) {
	sums, err := embedded.Open("libraries/SHA256SUMS")
	require.NoError(t, err)
	defer sums.Close()
	files := 0
	for lines := bufio.NewScanner(sums); lines.Scan(); files++ {
		sum, name, ok := strings.Cut(lines.Text(), "  ")
		require.True(t, ok)
		text, err := embedded.ReadFile("libraries/" + name)
		require.NoError(t, err)
		got := sha256.Sum256(text)
		require.Equal(t, sum, hex.EncodeToString(got[:]), name)
	}
	require.Equal(t, 5, files)
}
