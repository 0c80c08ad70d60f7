package page

import (
	"fmt"
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// Names that differ only in bytes that are not UTF-8 stay distinct on the dashboard,
// and the commands to copy quote them for the shell.
//
// Rule: O-26a.
func TestNamesThatAreNotUTF8(t *testing.T) {
	bed := fixture.Bed(t)
	master, err := bed.Redis("master", testbed.RedisOptions{})
	require.NoError(t, err)
	port := bed.Port()
	lines := []string{fmt.Sprintf("#gosentinel http %d", port)}
	for _, name := range []string{"caf\xe9", "caf\xe8", `caf\xe9`, `<b>$(x)\n`} {
		lines = append(lines, fmt.Sprintf("sentinel monitor %s %s %d 1", name, master.Host, master.Port))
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
	b.says(".cmd", `explain $'caf\\xe9'`)
	b.says("#settings", "failover-timeout")
	b.says("table.cells", "this Sentinel")
	for _, name := range []string{`caf\\xe8`, `caf\\x5cxe9`, `<b>$(x)\\n`} {
		b.until("location.hash = '#/m/' + encodeURIComponent(" + quote(name) + "), true")
		b.says("h1", name)
	}
	b.says(".cmd", `explain $'<b>$(x)\\\\n'`)
	b.calm()
}
