package promotion

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: E-53.
func TestDecide(t *testing.T) {
	for name, tc := range map[string]struct {
		pending Pending
		want    Action
	}{
		"blocked":                    {Pending{Elapsed: time.Minute}, Wait},
		"blocked past the limit":     {Pending{Elapsed: time.Minute, TimedOut: true}, Abandon},
		"sent just before the limit": {Pending{Elapsed: Grace, TimedOut: true}, Wait},
		"still a replica":            {Pending{Elapsed: Grace, Responding: true}, Wait},
		"stays a replica":            {Pending{Elapsed: Grace + 1, Responding: true}, Abandon},
		"down":                       {Pending{Down: true}, Abandon},
		"down, without alternative":  {Pending{Elapsed: time.Minute, Down: true, LastResort: true}, Wait},
		"stopped":                    {Pending{Stopped: true, LastResort: true}, Abandon},
		"lost":                       {Pending{Elapsed: time.Minute, Lost: true, Responding: true}, Retry},
		"lost repeatedly":            {Pending{Lost: true, Retries: maxRetries}, Abandon},
	} {
		action, reason := Decide(tc.pending)
		require.Equal(t, tc.want, action, name)
		require.Equal(t, action == Wait, reason == "", name)
	}
}
