package refusal

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestText(t *testing.T) {
	for _, tc := range []struct {
		reason Reason
		want   string
	}{
		{nil, ""},
		{Quote("ERR no"), "ERR no"},
		{LeaseSync, "sync"},
		{AwaitsRewrite, "NOGOODSLAVE No suitable replica to promote: its append-only file lacks its data until a rewrite ends. " +
			"Try again when 'gosentinel ready' succeeds on the replica's host"},
		{UnknownTarget{"a:1"}, "NOGOODSLAVE a:1 is not a replica of this master"},
		{ReplacedAlready{"a:1", "b:1"}, "NOGOODSLAVE a:1 cannot be promoted: b:1 has already replaced the master"},
		{RejectedTarget{"a:1", "it is empty", true}, "NOGOODSLAVE a:1 cannot be promoted: it is empty. Add FORCE to accept that"},
		{NoQuorum{Reply: "NOQUORUM 1"}, "NOQUORUM 1"},
		{NoQuorum{"NOQUORUM 1", true}, "NOQUORUM 1. " + LeasesAdvice},
		{RecentlyDemoted{"a:1", 1500 * time.Millisecond}, "ERR a:1 was demoted too recently for the cluster to elect it. Try again in 2 s"},
		{CannotCoordinate{Lagging{"a:1", 2}}, "ERR Coordinated failover is not possible: a:1 is 2 bytes behind"},
		{Maintenance{Left: time.Minute, IsEffective: true}, "in maintenance for another 60 s"},
		{Maintenance{Left: time.Second, Outside: 2, Voters: 3},
			"in maintenance for another 1 s (not effective: 2 of 3 Sentinels have not acknowledged it and can fail over)"},
		{FailoverLimit{"m", 1, time.Hour}, "failover-limit reached (1 failover within 3600 s); run `SENTINEL ACK m` to resume"},
		{Streaming{2, 3 * time.Second}, "the master is still streaming to 2 replicas (waiting up to 3 s more)"},
		{TooFewKnown{2, 5}, "2 of 5 reported Sentinels known, too few for a failover"},
	} {
		assert.Equal(t, tc.want, Text(tc.reason))
	}
}

func TestEmptyQuoteIsNoReason(t *testing.T) {
	assert.Nil(t, Quote(""))
}
