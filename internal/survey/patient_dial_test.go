package survey

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestPatientAskerAllowsASlowConnection(t *testing.T) {
	deadlines := make(chan time.Time, 1)
	a := New(Options{Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		deadline, _ := ctx.Deadline()
		select {
		case deadlines <- deadline:
		default:
		}
		return nil, net.ErrClosed
	}}).Patient(time.Minute)
	defer a.Close()
	begin := time.Now()
	_, err := a.Ask(t.Context(), "sentinel.test:26379", "PING")
	require.Error(t, err)
	require.GreaterOrEqual(t, (<-deadlines).Sub(begin), 3*time.Second)
}
