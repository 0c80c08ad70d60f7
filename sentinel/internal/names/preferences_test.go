package names

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"gosentinel/conf"
	"gosentinel/replication"
)

// Rule: G-85.
func TestCandidateSetting(t *testing.T) {
	server := replication.Addr{Host: "DB", IP: "10.0.0.1", Port: 6379}
	byIP := func(value string) conf.Pair { return conf.Pair{Key: "10.0.0.1:6379", Value: value} }
	byName := conf.Pair{Key: "db:6379", Value: "prefer"}
	for _, tc := range []struct {
		name  string
		lines []conf.Pair
		want  string
	}{
		{"another server", []conf.Pair{{Key: "db:6380", Value: "never"}}, ""},
		{"the first line", []conf.Pair{byIP("avoid"), byIP("normal")}, "avoid"},
		{"the known host", []conf.Pair{byIP("avoid"), byName}, "prefer"},
		{"never", []conf.Pair{byIP("never"), byName}, "never"},
	} {
		assert.Equal(t, tc.want, newCache().CandidateSetting(tc.lines, server), tc.name)
	}
}

// Rule: G-85, G-87.
func TestZoneAndRank(t *testing.T) {
	lines := []conf.Pair{{Key: "10.0.0.0/24", Value: "b"}, {Key: "10.0.0.0/8", Value: "c"}, {Key: "10.0.0.1", Value: "d"}}
	for _, tc := range []struct {
		ip, zone string
		rank     int
	}{
		{"192.0.2.1", "A", 0},
		{"10.0.0.2", "b", 1},
		{"10.1.0.1", "c", 2},
		{"10.0.0.1", "d", 2},
	} {
		zone := newCache().Zone(lines, replication.Addr{Host: tc.ip, IP: tc.ip}, "A")
		assert.Equal(t, tc.zone, zone, tc.ip)
		assert.Equal(t, tc.rank, ZoneRank("a,b", zone), tc.ip)
	}
}
