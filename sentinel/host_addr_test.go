package sentinel

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/syncrep"
)

// Rule: B-1129.
func TestAliasIdentifiesTheSameServer(t *testing.T) {
	named := hostAddr{Host: "db", IP: "10.0.0.1", Port: 6379}
	literal := hostAddr{Host: "fd00::1", IP: "fd00::1", Port: 6379}
	require.False(t, named.Same(literal))

	named = named.withAlias(literal.IP)
	require.True(t, named.Same(literal))
	require.True(t, literal.Same(named))
	require.False(t, named.Same(hostAddr{Host: literal.Host, IP: literal.IP, Port: 6380}))

	s := syncState{record: syncrep.Record{Members: []syncrep.Member{{Addr: literal.public()}}}}
	require.True(t, s.isMember(named))
	require.False(t, s.isMember(named.withAlias("")))
}
