package sentinel

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
)

// Rule: G-82.
func TestAPeerShortensMaintenanceThatARestartHasProlonged(t *testing.T) {
	for name, tc := range map[string]struct {
		told [][2]string // remaining ms and stamp
		want time.Duration
	}{
		"shorter":                            {[][2]string{{"60000", "7"}}, time.Minute},
		"over":                               {[][2]string{{"0", "7"}}, 0},
		"longer":                             {[][2]string{{"7200000", "7"}}, time.Hour},
		"an older setting":                   {[][2]string{{"0", "6"}}, time.Hour},
		"after a peer has confirmed the end": {[][2]string{{"3599000", "7"}, {"0", "7"}}, time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			saved := watched("mm", "10.0.0.1", 6379, 2)
			end := newRig(t, watchedNone()).now.Wall + ms(time.Hour)
			saved.Masters[0].Options.Maintenance = conf.Maintenance{End: end, Stamp: 7, By: peerID(0)}
			r := newRig(t, saved)
			for _, told := range tc.told {
				require.Equal(t, "+OK", r.line("SENTINEL", "MAINTENANCE", "mm", "TOLD", told[0], told[1], peerID(0)))
			}
			require.Equal(t, tc.want, r.c.masters[0].maintained-r.now.Mono)
		})
	}
}
