package page

import (
	"fmt"
	"net"
	"os/exec"
	"regexp"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// Names that differ only in bytes that are not UTF-8 stay distinct on the dashboard,
// and the commands to copy quote them for the shell.
//
// Rule: O-26a.
func TestNamesThatAreNotUTF8(t *testing.T) {
	tier.Gate(t)
	bed := fixture.Bed(t)
	master, err := bed.Redis("master", testbed.RedisOptions{})
	require.NoError(t, err)
	port := bed.Port()
	lines := []string{fmt.Sprintf("#gosentinel http %d", port)}
	for _, name := range []string{"caf\xe9", "caf\xe8", `caf\xe9`, `<b>$(x)\n`, "-dash"} {
		lines = append(lines, fmt.Sprintf("sentinel monitor %q %s %d 1", name, master.Host, master.Port))
	}
	_, err = bed.Sentinel("sentinel", testbed.SentinelOptions{Lines: lines})
	require.NoError(t, err)
	fixture.Until(t, patience, func() error {
		conn, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err != nil {
			return err
		}
		return conn.Close()
	})

	b := visit(t, fmt.Sprintf("http://127.0.0.1:%d", port), "#/m/caf%E9")
	b.says("h1", `caf\\xe9`) // says takes the source of a JavaScript string
	b.commandsPass("[caf\xe9]")
	b.says("#settings", "failover-timeout")
	b.says("table.cells", "this Sentinel")
	for name, arguments := range map[string]string{`caf\\xe8`: "[caf\xe8]", `caf\\x5cxe9`: `[caf\xe9]`, `<b>$(x)\\n`: `[<b>$(x)\n]`, "-dash": "[--][-dash]"} {
		b.until("location.hash = '#/m/' + encodeURIComponent(" + quote(name) + "), true")
		b.says("h1", name)
		b.commandsPass(arguments)
	}
	b.calm()
}

// commandsPass checks the arguments into which bash splits each command to copy.
func (b *tab) commandsPass(nameArguments string) {
	b.t.Helper()
	commands, err := chromedp.Run(b.ctx, chromedp.Evaluate[[]string](`[...document.querySelectorAll('.cmd code')].map(e => e.textContent)`))
	require.NoError(b.t, err)
	var got []string
	for _, command := range commands {
		out, err := exec.Command("bash", "-c", "set -- "+command+`; shift; printf '[%s]' "$@"`).CombinedOutput()
		require.NoError(b.t, err, "%s: %s", command, out)
		got = append(got, regexp.MustCompile(`\[--sentinel\]\[[^]]*\]`).ReplaceAllString(string(out), ""))
	}
	require.Equal(b.t, []string{"[explain]" + nameArguments}, got, "a master without replicas has no failover commands")
}
