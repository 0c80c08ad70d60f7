package failovertext

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"gosentinel/sentinel/internal/refusal"
)

func TestShortfall(t *testing.T) {
	known := Shortfall{Master: "m", Replica: "r", IsKnown: true, Bytes: 2}
	for _, tc := range []struct{ got, want string }{
		{Shortfall{Replica: "r"}.String(), "the master did not report its offset, so r may lack acknowledged writes"},
		{known.String(), "r is missing 2 bytes of the master's replication stream"},
		{known.Skipped("slave r"), "Not promoted: slave r: it is 2 bytes behind, and another replica has caught up"},
		{known.Aborted(time.Second), "Failover of 'm' aborted after 1000 ms, the master is unchanged: " + known.String() +
			". Retry when replication has recovered, select another replica with TO, or add FORCE to accept the loss"},
		{known.Excused(refusal.Forced), "Failover of 'm' continues because " + refusal.Forced.String() + ": " + known.String()},
	} {
		assert.Equal(t, tc.want, tc.got)
	}
}
