package names

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"gosentinel/conf"
	"gosentinel/replication"
)

// Rule: B-1128.
func TestAPortKeepsTheIPThatWorked(t *testing.T) {
	const first, second = "10.0.0.1", "10.0.0.2"
	for _, tc := range []struct {
		name, reached string
		next          []string
		want          string
	}{
		{"the name keeps the IP", second, []string{first, second}, second},
		{"the name loses the IP", second, []string{first}, first},
		{"the name lacked the IP", "10.0.0.3", []string{first, "10.0.0.3"}, first},
	} {
		c := newCache()
		e := c.Add("db")
		e.SetIPs([]string{first, second})
		e.NoteReached(replication.Addr{IP: tc.reached, Port: 1})
		e.SetIPs(tc.next)
		assert.Equal(t, tc.want, c.Complete(replication.Addr{Host: "DB", Port: 1}).IP, tc.name)
		assert.Equal(t, first, c.Complete(replication.Addr{Host: "DB", Port: 2}).IP, tc.name)
	}
}

// Rule: B-1128.
func TestRotationWrapsAround(t *testing.T) {
	c := newCache()
	c.Add("db").SetIPs([]string{"10.0.0.1", "10.0.0.2"})
	c.Add("unresolved")
	for round, want := range []string{"10.0.0.1", "10.0.0.2", "10.0.0.1"} {
		assert.Equal(t, want, c.Rotate(replication.Addr{Host: "db"}, round).IP)
	}
	for _, host := range []string{"unresolved", "unknown"} {
		a := replication.Addr{Host: host, Port: 1}
		assert.Equal(t, a, c.Rotate(a, 1))
		assert.Equal(t, a, c.Complete(a))
		assert.Empty(t, c.IP(host))
		assert.Zero(t, c.CountIPs(host))
	}
}

func TestOnlyADualStackPairIsOneHost(t *testing.T) {
	for _, tc := range []struct {
		ips      []string
		ip, want string
	}{
		{[]string{"10.0.0.1", "fd00::1"}, "10.0.0.1", "fd00::1"},
		{[]string{"10.0.0.1", "fd00::1"}, "fd00::1", "10.0.0.1"},
		{[]string{"10.0.0.1", "fd00::1"}, "10.0.0.2", ""},
		{[]string{"10.0.0.1", "10.0.0.2"}, "10.0.0.1", ""},
		{[]string{"10.0.0.1", "fd00::1", "fd00::2"}, "10.0.0.1", ""},
		{[]string{"10.0.0.1"}, "10.0.0.1", ""},
	} {
		e := Entry[struct{}]{IPs: tc.ips}
		assert.Equal(t, tc.want, e.OtherFamily(tc.ip), "%+v", tc)
	}
}

func TestLookupAge(t *testing.T) {
	for _, tc := range []struct {
		age               time.Duration
		isOld, isRepeated bool
	}{
		{0, false, false},
		{time.Second - 1, false, true},
		{time.Second, true, true},
	} {
		e := newCache().Add("db")
		assert.True(t, e.IsOlderThan(0, time.Second), "before the first lookup")
		e.StartLookup(time.Minute)
		assert.Equal(t, tc.isOld, e.IsOlderThan(time.Minute+tc.age, time.Second), tc.age)
		e.RepeatLookup(time.Minute + tc.age)
		assert.Equal(t, tc.isRepeated, e.TakeRepeat(), tc.age)
		assert.False(t, e.TakeRepeat(), tc.age)
	}
}

// Rule: G-85.
func TestCandidateLinesMatchByNameOrIP(t *testing.T) {
	c := newCache()
	c.Add("db").FinishLookup(0, []string{"10.0.0.1", "fd00::1"})
	c.Add("alias").FinishLookup(0, []string{"10.0.0.1"})
	server := replication.Addr{Host: "DB", IP: "10.0.0.1", Port: 6379}
	for key, want := range map[string]bool{
		"db:6379": true, "alias:6379": true, "10.0.0.1:6379": true, "[fd00::1]:6379": true,
		"db:6380": false, "other:6379": false, "10.0.0.2:6379": false,
	} {
		assert.Equal(t, want, c.IsCandidate(conf.Pair{Key: key}, server), key)
	}
}

// A failed lookup ends the wait too.
func TestOnlyNamesAwaitAFirstLookup(t *testing.T) {
	c := newCache()
	c.Add("pending").StartLookup(0)
	c.Add("failed").StartLookup(0)
	c.Find("failed").FinishLookup(1, nil)
	for host, want := range map[string]bool{
		"new": true, "pending": true, "failed": false, "10.0.0.1": false, "fd00::1": false, "10.0.0.0/8": false,
	} {
		assert.Equal(t, want, c.AwaitsFirstLookup(host), host)
	}
}
