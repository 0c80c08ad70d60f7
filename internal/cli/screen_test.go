package cli

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/sentinel/status"
)

var escapes = regexp.MustCompile(`\x1b\[[0-9;?]*[A-Za-z]`)

// fleet is a screen with so many masters.
func fleet(masters int) *screen {
	p := &picture{Sentinels: []watcher{{Address: "10.0.0.11:26379", program: "gosentinel 0.2.0", Masters: masters}}}
	for i := range masters {
		p.Masters = append(p.Masters, standing{Overview: status.Overview{Name: fmt.Sprintf("m%03d", i), State: "up", Ready: true, Verdict: status.VerdictReady}})
	}
	v := &screen{paint: painter{width: 80, headers: true}, clock: func(*picture) string { return "21:00:00" }}
	v.take(seen{picture: p})
	return v
}

// What is drawn never has more lines than the terminal, and the chosen master is
// among them.
//
// Rule: O-65.
func TestScreen(t *testing.T) {
	v := fleet(100)
	frame := func(height int) []string { return strings.Split(v.frame(height), "\r\n") }
	for _, height := range []int{1, 2, 5, 10, 24} {
		require.Len(t, frame(height), height)
	}
	for _, tc := range []struct {
		keys   string
		chosen string
		does   action
	}{
		{"jj\x1b[B", "m003", stay}, {"k\x1b[A\x1b[A\x1b[A", "m000", stay}, {"\x1b[6~\x1b[6~\x1b[5~", "m018", stay},
		{"/m09\r", "m090", stay}, {"j", "m091", stay}, {"/\x7f7\r", "m070", stay}, {"\x1b", "m000", stay},
		{"/none\r\r", "", stay}, {"/\x1b", "m000", stay}, {"\r", "m000", explain}, {"q", "m000", leave}, {"/q\x03", "", leave},
	} {
		var does action
		for _, key := range split(tc.keys) {
			does = v.press(key)
		}
		lines := frame(24)
		require.Equal(t, tc.does, does, "%q", tc.keys)
		require.Equal(t, tc.chosen, v.chosen(), "%q", tc.keys)
		require.Len(t, lines, 24)
		shown := ""
		for _, l := range lines {
			if strings.Contains(l, reversed) {
				shown = strings.Fields(escapes.ReplaceAllString(l, ""))[1]
			}
		}
		require.Equal(t, tc.chosen, shown, "%q", tc.keys)
	}
}

// An explanation covers the tables until a key is pressed; an error is told beside what
// was seen last.
//
// Rule: O-65.
func TestScreenTexts(t *testing.T) {
	v := fleet(1)
	v.text = "m000: up\n  + why\n"
	require.Contains(t, v.frame(10), "  + why")
	require.NotContains(t, v.frame(10), "SENTINEL")
	require.Equal(t, stay, v.press("q"))
	v.take(seen{err: fmt.Errorf("connection refused")})
	require.Contains(t, v.frame(10), "m000")
	require.Contains(t, v.frame(10), "connection refused")
}
