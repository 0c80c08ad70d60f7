package daemon

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/internal/survey"
	"gosentinel/internal/testkit/fakesentinel"
	"gosentinel/internal/wire/resp"
)

// Rule: B-933.
func TestOnlyAReplyWithTheOwnIDStopsTheStart(t *testing.T) {
	const list = "0: sentinel sentinels m"
	listed := resp.List(fakesentinel.Peer(1, ""))
	for _, tc := range []struct {
		name     string
		running  int
		replies  fakesentinel.Replies
		declared conf.AddressList
		refused  bool
	}{
		{"copy", 2, fakesentinel.Replies{list: listed}, "", true},
		{"stopped unnoticed", 1, fakesentinel.Replies{list: listed}, "", false},
		{"address reused", 2, fakesentinel.Replies{list: listed, "1: sentinel myid": resp.Str(fakesentinel.RunID(2))}, "", false},
		{"not listed", 2, fakesentinel.Replies{list: resp.List()}, "", false},
		{"denied", 2, fakesentinel.Replies{list: resp.Err("NOPERM denied")}, "", false},
		{"no peer runs", 0, nil, "", false},
		{"declared Sentinels", 2, fakesentinel.Replies{list: listed}, "10.0.1.11:26379", false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			g := fakesentinel.Start(t, tc.running, tc.replies)
			m := &conf.Master{Name: "m", Sentinels: []conf.Peer{{Addr: conf.Endpoint{Host: "10.0.0.11", Port: 26379}}}}
			m.Peers = tc.declared
			err := checkClone(&conf.State{MyID: fakesentinel.RunID(1), Masters: []*conf.Master{m}}, survey.Options{Dial: g.Dial})
			if tc.refused {
				require.ErrorContains(t, err, "10.0.0.12:26379 is already running")
			} else {
				require.NoError(t, err)
			}
		})
	}
}
