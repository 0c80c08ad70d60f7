package httpserve

import (
	"fmt"
	"net/http"
	"strings"

	"gosentinel/internal/wire/escape"
)

// maxProblems bounds the lines of a probe.
const maxProblems = 100

// Check is one line of a probe. Problem is empty if the check passes.
type Check struct{ Name, Problem string }

// Probe responds in the format of kube-apiserver, including ?verbose and ?exclude.
//
// Rule: O-19.
func Probe(w http.ResponseWriter, r *http.Request, checks ...Check) {
	query := r.URL.Query()
	left := map[string]bool{}
	for _, name := range query["exclude"] {
		left[name] = true
	}
	var b strings.Builder
	bad := 0
	for _, c := range checks {
		switch {
		case left[c.Name]:
		case c.Problem != "":
			if bad++; bad <= maxProblems {
				fmt.Fprintf(&b, "[-]%s %s\n", c.Name, strings.ReplaceAll(escape.Encode(c.Problem), "\n", " "))
			}
		case query.Has("verbose"):
			fmt.Fprintf(&b, "[+]%s ok\n", c.Name)
		}
	}
	if bad > maxProblems {
		fmt.Fprintf(&b, "and %d more\n", bad-maxProblems)
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	if bad > 0 {
		w.WriteHeader(http.StatusServiceUnavailable)
	} else {
		b.WriteString("ok\n")
	}
	_, _ = w.Write([]byte(b.String())) // the client may have disconnected
}
