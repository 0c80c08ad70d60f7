package progress

import (
	"regexp"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func start(out *strings.Builder, width, height int) *Board {
	escape := func(text string) string { return strings.ReplaceAll(text, "\x1b", "?") }
	wrap := func(text string, _ int) []string { return strings.Split("  "+text, ", ") }
	return Start(Screen{Out: out, Size: func() (int, int) { return width, height }, Escape: escape, Wrap: wrap})
}

func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// Rule: M-121.
func TestLogHasPlainLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		b := start(&out, 0, 0)
		b.Set("b", Step{Action: "queued", IsIdle: true})
		b.Set("a", Step{Action: "checking"})
		pass(refreshPeriod)
		b.Set("a", Step{Action: "starting"})
		pass(time.Second)
		for percent := range 12 {
			b.Set("a", Step{Action: "starting", Wait: "\x1bloading " + strconv.Itoa(percent)})
			pass(time.Second)
		}
		b.Print("Done")
		b.Close()
		require.Equal(t, "[0s] a: starting (0s)\n"+
			"[1s] a: starting (1s); waiting, because ?loading 0\n"+
			"[11s] a: starting (11s); waiting, because ?loading 9\nDone\n", out.String())
	})
}

// visible applies the erasures in a terminal's input.
func visible(text string) []string {
	erase := regexp.MustCompile(`^\r\x1b\[(\d+)A\x1b\[J`)
	var lines []string
	for text != "" {
		match := erase.FindStringSubmatch(text)
		if match != nil {
			count, _ := strconv.Atoi(match[1])
			lines, text = lines[:len(lines)-count], text[len(match[0]):]
			continue
		}
		var line string
		line, text, _ = strings.Cut(text, "\n")
		lines = append(lines, line)
	}
	return lines
}

// Rule: M-121.
func TestTerminalKeepsOnlyPrintedLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		b := start(&out, 33, 6)
		b.Set("a", Step{Action: "starting", Wait: "it is loading"})
		b.Set("b", Step{Action: "queued", IsIdle: true})
		b.Print("Updating a...")
		pass(61 * time.Second)
		require.Equal(t, []string{"Updating a...", "Elapsed: 1m1s", "  a: starting (1m1s); waiting", "because it is loading", "  b: queued"}, visible(out.String()))

		b.Set("c", Step{Action: "queued", IsIdle: true})
		b.Set("d", Step{Action: "stopping"})
		require.Equal(t, "  d: stopping (0s)", visible(out.String())[4], "a small screen omits idle rows")

		for _, subject := range []string{"a", "b", "c", "d"} {
			b.Set(subject, Step{})
		}
		before := out.Len()
		pass(time.Minute)
		require.Equal(t, before, out.Len(), "a prompt has the terminal")
		b.Set("a", Step{Action: "stopping"})
		b.Close()
		require.Equal(t, []string{"Updating a..."}, visible(out.String()))
	})
}
