package page

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"path"
	"regexp"
	"strings"
)

//go:embed assets libraries
var embedded embed.FS

const (
	// documentFile is the page itself; the others are its assets.
	documentFile = "index.html"
	// versionMark stands in the page where the hash of the assets goes.
	versionMark = "VERSION"
)

// types are the media types of what is served. The system's own table may lack
// them, or have others, and a browser runs no module of another type.
var types = map[string]string{
	".css": "text/css; charset=utf-8",
	".js":  "text/javascript; charset=utf-8",
	".mjs": "text/javascript; charset=utf-8",
	".txt": "text/plain; charset=utf-8",
	".svg": "image/svg+xml",
}

var importMap = regexp.MustCompile(`(?s)<script type="importmap">(.*?)</script>`)

// site is the page, ready to be served.
type site struct {
	document []byte
	policy   string           // of contents (O-15)
	version  string           // a hash of all assets: who changes one changes the address of all
	assets   map[string]asset // by name
}

// asset is a file as it is, and compressed.
type asset struct{ text, packed []byte }

// Handler serves the page at / and its files below /assets/, each with the headers
// that keep a browser from running or loading anything else. Whatever is in front
// of it decides who may come; the page holds no data. All addresses in it are
// relative, so that it may lie below a path of a proxy.
//
// Rule: O-4, O-15, O-50.
func Handler() http.Handler { return build() }

func build() *site {
	s := &site{assets: map[string]asset{}}
	sum := sha256.New()
	for _, folder := range []string{"assets", "libraries"} {
		entries, err := embedded.ReadDir(folder)
		if err != nil {
			panic(err) // the program was built without its own files
		}
		for _, e := range entries {
			text, err := embedded.ReadFile(path.Join(folder, e.Name()))
			if err != nil {
				panic(err)
			}
			if folder == "assets" && path.Ext(e.Name()) == ".mjs" {
				text = comment.ReplaceAll(text, nil)
			}
			if e.Name() == documentFile {
				s.document = text
			} else if types[path.Ext(e.Name())] != "" {
				s.assets[e.Name()] = asset{text, pack(text)}
			}
			fmt.Fprintf(sum, "%s %d\n%s", e.Name(), len(text), text)
		}
	}
	s.version = hex.EncodeToString(sum.Sum(nil)[:8])
	s.document = bytes.ReplaceAll(s.document, []byte(versionMark), []byte(s.version))
	s.policy = policy(s.document)
	return s
}

// comment matches a comment that fills or ends a line of a module. Browsers need not load it.
// The line break stays, so that stack traces have the line numbers of the source.
var comment = regexp.MustCompile(`(?m)^ *(//.*|/\*\*.*\*/)$| // .*$`)

func pack(text []byte) []byte {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, err := w.Write(text)
	if err = errors.Join(err, w.Close()); err != nil {
		panic(err) // a buffer takes all
	}
	return b.Bytes()
}

// policy is the content security policy of a page with that import map, the only
// script that stands in the page itself.
func policy(document []byte) string {
	inline := importMap.FindSubmatch(document)
	if inline == nil {
		panic("page: " + documentFile + " has no import map")
	}
	sum := sha256.Sum256(inline[1])
	return "default-src 'none'; script-src 'self' 'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'; style-src 'self'; " +
		"img-src 'self' data:; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
}

// ServeHTTP answers GET and HEAD.
func (s *site) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Cache-Control", "no-store")
	h.Set("Content-Security-Policy", s.policy)
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("X-Frame-Options", "DENY")
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		h.Set("Allow", "GET, HEAD")
		http.Error(w, "method not allowed: the dashboard is read-only", http.StatusMethodNotAllowed)
		return
	}
	if r.URL.Path == "/" {
		reply(w, r, "text/html; charset=utf-8", s.document)
		return
	}
	name, ours := strings.CutPrefix(r.URL.Path, "/assets/"+s.version+"/")
	file, there := s.assets[name]
	if !ours || !there {
		http.Error(w, "dashboard file not found; reload the dashboard", http.StatusNotFound)
		return
	}
	h.Set("Cache-Control", "public, max-age=31536000, immutable")
	h.Set("Vary", "Accept-Encoding")
	if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		h.Set("Content-Encoding", "gzip")
		file.text = file.packed
	}
	reply(w, r, types[path.Ext(name)], file.text)
}

func reply(w http.ResponseWriter, r *http.Request, mediaType string, text []byte) {
	w.Header().Set("Content-Type", mediaType)
	w.Header().Set("Content-Length", fmt.Sprint(len(text)))
	if r.Method == http.MethodGet {
		_, _ = w.Write(text) // who hung up needs no answer
	}
}
