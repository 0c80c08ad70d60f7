package forwarding

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: B-441.
func TestLedger(t *testing.T) {
	command := func(args ...[]byte) *Delivery { return &Delivery{Command: Command{Words: Words("forget", "m", args)}} }
	first, other, repeated := command([]byte("a")), command([]byte("b")), command([]byte("a"))
	require.Equal(t, []string{"SENTINEL", "FORGET", "m", "a", "LOCAL"}, first.Forwarded())

	var ledger Ledger[*Delivery]
	for _, tc := range []struct {
		add  *Delivery
		want []*Delivery
	}{
		{first, []*Delivery{first}},
		{other, []*Delivery{first, other}},
		{repeated, []*Delivery{other, repeated}},
	} {
		ledger.Add("m", tc.add.Words, tc.add)
		require.Equal(t, tc.want, ledger.Commands("m"))
	}
	ledger.SetMaintenance("m", first)
	ledger.SetMaintenance("n", other)
	ledger.Drop("m")
	require.Empty(t, ledger.Commands("m"))
	require.Nil(t, ledger.Maintenance("m"))
	require.Same(t, other, ledger.Maintenance("n"))
}

func TestCanSend(t *testing.T) {
	for _, tc := range []struct {
		name   string
		change func(*Delivery, *Peer)
		want   bool
	}{
		{"a connected gosentinel", func(*Delivery, *Peer) {}, true},
		{"sent on an earlier connection", func(d *Delivery, _ *Peer) { d.SentOn = 1 }, true},
		{"in flight", func(d *Delivery, _ *Peer) { d.SentOn = 2 }, false},
		{"disconnected", func(_ *Delivery, p *Peer) { p.IsConnected = false }, false},
		{"no INFO on this connection", func(_ *Delivery, p *Peer) { p.IsKindKnown = false }, false},
		{"Redis Sentinel", func(_ *Delivery, p *Peer) { p.IsGosentinel = false }, false},
		{"displaced", func(_ *Delivery, p *Peer) { p.IsDisplaced = true }, false},
	} {
		d, p := Delivery{}, Peer{Conn: 2, IsConnected: true, IsKindKnown: true, IsGosentinel: true}
		tc.change(&d, &p)
		require.Equal(t, tc.want, d.CanSend(p), tc.name)
	}
}
