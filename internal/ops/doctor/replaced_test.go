package doctor

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

const currentMaps = `00400000-00c00000 r-xp 00000000 08:01 11 /usr/bin/gosentinel
7f00-7f01 r--p 00000000 08:01 12 /usr/lib/locale/locale-archive (deleted)
7f01-7f02 rwxs 00000000 00:01 13 /dev/zero (deleted)
7f02-7f03 r-xs 00000000 00:01 14 /memfd:jit (deleted)
7f03-7f04 r-xp 00000000 00:00 0 [vdso]
`

// Rule: M-134.
func TestReplacedFiles(t *testing.T) {
	const library = "7f04-7f05 r-xp 00000000 08:01 15     /usr/lib/libssl.so.3 (deleted)\n"
	for unit, command := range map[string]string{
		"gosentinel@mm.service":        "gosentinel apply mm --restart",
		"gosentinel-server@mm.service": "gosentinel apply mm --restart",
		"gosentinel-proxy@mm.service":  "sudo gosentinel restart-proxies",
		"gosentinel.service":           "sudo systemctl restart gosentinel.service",
	} {
		require.Equal(t, unit, UnitOf("0::/system.slice/system-gosentinel.slice/"+unit+"\n"))
		f := sound()
		f.UnitProcesses = []UnitProcess{{unit, currentMaps}}
		require.Empty(t, told(Run(f, Checks)))
		f.UnitProcesses = append(f.UnitProcesses, UnitProcess{unit, currentMaps + library}, UnitProcess{unit, library})
		require.Equal(t, []string{"warning replaced-files " + unit}, told(Run(f, Checks)))
		require.Contains(t, fmt.Sprint(Run(f, Checks)), command)
	}
	for _, other := range []string{"gosentinel-backup@mm.service", "redis-server.service", "my-gosentinel.service"} {
		require.Empty(t, UnitOf("0::/system.slice/"+other+"\n"))
	}
}
