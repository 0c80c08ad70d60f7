package sentinel

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/syncrep"
	"gosentinel/replication"
)

// Rule: SY-2.
func TestOwnLoopbackAddressIdentifiesNoMember(t *testing.T) {
	own, theirs := replication.Addr{Host: "db1", IP: "127.0.1.1", Port: 6379}, replication.Addr{Host: "db2", IP: "127.0.1.1", Port: 6379}
	member := syncrep.Member{Addr: theirs}
	s := syncState{spansHosts: true, record: syncrep.Record{Members: []syncrep.Member{member}}}
	require.Empty(t, s.recordedAddr(own).IP)
	require.False(t, s.isMember(own))
	require.False(t, s.addrOf(member).Same(own))

	s.spansHosts = false
	require.True(t, s.isMember(own), "on a single host, two names can mean one server")
}
