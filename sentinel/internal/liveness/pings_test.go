package liveness

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/quorum"
)

const sec = time.Second

// pingedAt returns the clocks of a link that was created at 1 s, had a valid reply at 10 s, and was then pinged at these
// times.
func pingedAt(times ...time.Duration) *Pings {
	var p Pings
	p.Restart(sec, 0)
	p.RecordValidReply(10*sec, 0)
	for _, at := range times {
		p.RecordSent(at, 0)
	}
	return &p
}

// Rule: B-310, R-18.
func TestSilentSince(t *testing.T) {
	for _, tc := range []struct {
		name                   string
		pings                  *Pings
		link                   Link
		stalled, resetAt, want time.Duration
	}{
		{"responsive", pingedAt(), Link{}, 0, 0, quorum.DistantFuture},
		{"closed", pingedAt(), Link{IsClosed: true}, 0, 0, 10 * sec},
		{"a repeated PING", pingedAt(11*sec, 12*sec), Link{}, 0, 0, 11 * sec},
		{"a local stall", pingedAt(11 * sec), Link{}, 2 * sec, 0, 13 * sec},
		{"TILT", pingedAt(11 * sec), Link{}, 0, 20 * sec, 20 * sec},
		{"TILT during SDOWN", pingedAt(11 * sec), Link{IsDown: true}, 0, 20 * sec, 11 * sec},
		{"a local error", pingedAt(11 * sec), Link{HasLocalError: true}, 0, 0, quorum.DistantFuture},
		{"a local error during SDOWN", pingedAt(11 * sec), Link{HasLocalError: true, IsDown: true}, 0, 0, 11 * sec},
	} {
		require.Equal(t, tc.want, tc.pings.SilentSince(tc.link, tc.stalled, tc.resetAt), tc.name)
	}
}

// Rule: O-31a.
func TestUnresponsiveFor(t *testing.T) {
	var fresh Pings
	fresh.Restart(11*sec, 0)
	for _, tc := range []struct {
		name     string
		pings    *Pings
		symptoms Symptoms
		want     time.Duration // at 13 s
	}{
		{"an overdue PING", pingedAt(11 * sec), Symptoms{}, 3 * sec},
		{"a slow network", pingedAt(11 * sec), Symptoms{RTT: sec / 4}, 0},
		{"an error reply", pingedAt(11 * sec), Symptoms{ErrorReplyAt: 11 * sec, PingPeriod: sec}, 0},
		{"a new link", &fresh, Symptoms{}, 0},
		{"a failed attempt", &fresh, Symptoms{HasFailedDial: true}, 2 * sec},
	} {
		tc.symptoms.SilentSince = 11 * sec
		require.Equal(t, tc.want, tc.pings.UnresponsiveFor(13*sec, tc.symptoms), tc.name)
	}
}

func TestOffsetOutlastsTheFirstPing(t *testing.T) {
	p := Pings{Offset: sec}
	p.Restart(sec, 0)
	for _, want := range []time.Duration{sec, 0} {
		p.RecordSent(sec, 0)
		require.Equal(t, want, p.Offset)
	}
}
