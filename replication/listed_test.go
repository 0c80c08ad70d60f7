package replication

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestListedReplicas(t *testing.T) {
	in := Info{Replicas: []Reported{{"10.0.0.1", 6379, false}, {"DB", 6379, true}, {"10.0.0.2", 6380, false}}}
	for _, tc := range []struct {
		name     string
		addr     Addr
		entry    *Reported
		isOnline bool
	}{
		{"by IP", Addr{Host: "x", IP: "10.0.0.2", Port: 6380}, &in.Replicas[2], false},
		{"by name", Addr{Host: "db", Port: 6379}, &in.Replicas[1], true},
		{"listed twice", Addr{Host: "db", IP: "10.0.0.1", Port: 6379}, &in.Replicas[0], true},
		{"another port", Addr{Host: "db", Port: 6380}, nil, false},
	} {
		assert.Equal(t, tc.entry, in.EntryOf(tc.addr), tc.name)
		assert.Equal(t, tc.isOnline, in.ListsOnline(tc.addr), tc.name)
	}
}
