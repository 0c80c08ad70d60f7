package sentinel

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/syncrep"
	"gosentinel/replication"
)

// Rule: B-1129.
func TestAliasIdentifiesTheSameServer(t *testing.T) {
	named := replication.Addr{Host: "db", IP: "10.0.0.1", Port: 6379}
	literal := replication.Addr{Host: "fd00::1", IP: "fd00::1", Port: 6379}
	require.False(t, named.Same(literal))

	named = named.WithAlias(literal.IP)
	require.True(t, named.Same(literal))
	require.True(t, literal.Same(named))
	require.False(t, named.Same(replication.Addr{Host: literal.Host, IP: literal.IP, Port: 6380}))

	s := syncState{record: syncrep.Record{Members: []syncrep.Member{{Addr: literal}}}}
	require.True(t, s.isMember(named))
	require.False(t, s.isMember(named.WithAlias("")))
}
