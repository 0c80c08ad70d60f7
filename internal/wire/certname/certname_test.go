package certname

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// certificate takes DNS names, IPs and CN=<name>.
func certificate(names string) (c Certificate) {
	for name := range strings.FieldsSeq(names) {
		common, isCommon := strings.CutPrefix(name, "CN=")
		switch {
		case isCommon:
			c.CommonNames = append(c.CommonNames, common)
		case IsIP(name):
			c.IPs = append(c.IPs, netip.MustParseAddr(name))
		default:
			c.DNS = append(c.DNS, strings.TrimPrefix(name, "DNS:"))
		}
	}
	return c
}

func target(host string, standing Standing) Target {
	return Target{Key: Key{"mm", host + ":6379"}, Hosts: []string{host}, Standing: standing}
}

// The expected values are those of Redis Sentinel 8.12.
//
// Rule: B-125.
func TestNamesMatchAsInRedis(t *testing.T) {
	all := []string{"127.0.0.1", "localhost", "a.example.com", "*.example.com", "a*.example.com", "CN=a.example.com", "CN=a.example.com z.org",
		"CN=a.example.com 10.0.0.1", "CN=127.0.0.1", "DNS:127.0.0.1", "CN=localhost", "x.y.example.com", "*.com", "CN=*.example.com"}
	for name, want := range map[string][]int{
		"127.0.0.1": {0}, "localhost": {1, 10}, "a.example.com": {2, 3, 5, 7, 13}, "A.Example.COM": {2, 3, 5, 7, 13}, "a.example.com.": nil,
		"z.org": {6}, ".example.com": {2, 3, 4, 5, 7, 11, 13}, "*.example.com": {3, 13}, "example.com": nil,
		".com": {2, 3, 4, 5, 7, 11, 12, 13}, ".y.example.com": {11}, "b.a.example.com": nil,
	} {
		for k, names := range all {
			require.Equal(t, slices.Contains(want, k), certificate(names).Names(name), "%q in %q", name, names)
		}
	}
}

// Rule: B-125, B-129.
func TestSettingsDecideAlone(t *testing.T) {
	server := target("a.lan", Unlisted)
	server.IP = "10.0.0.1"
	all := []string{"a.lan", "10.0.0.1", "cache.lan", "wiki.lan", "*.lan"}
	for _, c := range []struct {
		policy   Policy
		accepted []int
	}{
		{Policy{Hostnames: Yes}, []int{0}},
		{Policy{Hostnames: No}, []int{0, 1, 2, 3, 4}},
		{Policy{Expected: []string{"other.lan", "cache.lan"}}, []int{2}},
		{Policy{Expected: []string{"cache.lan"}, Hostnames: No}, []int{2}},
		{Policy{Expected: []string{"cache.lan"}, Hostnames: Yes, Members: []string{"wiki.lan"}}, []int{2}},
		{Policy{Members: []string{"cache.lan"}}, []int{0, 1, 2, 4}},
		{Policy{Members: []string{"cache.lan"}, Hostnames: No}, []int{0, 1, 2, 3, 4}},
	} {
		for k, names := range all {
			err := Memory{}.Judge(0, c.policy, certificate(names), server)
			require.Equal(t, slices.Contains(c.accepted, k), err == nil, "%+v, %s: %v", c.policy, names, err)
		}
	}
}

func TestParseExpected(t *testing.T) {
	for value, message := range map[string]string{"a ::1": "DNS names only", "1.2.3.4": "DNS names only", " ": "no usable name", "a\tb": "whitespace"} {
		_, err := ParseExpected(value)
		require.ErrorContains(t, err, message)
	}
	names, err := ParseExpected("a  .b")
	require.NoError(t, err)
	require.Equal(t, []string{"a", ".b"}, names)
	require.Len(t, Policy{Expected: names}.Warnings(), 1)
	require.Equal(t, names, CommentedMembers(MembersComment(names)))
	require.Nil(t, CommentedMembers("# verify-names a b"))
}

// Rule: B-126.
func TestDefault(t *testing.T) {
	const accept, refuse, wait = "accept", "refuse", "wait"
	for _, c := range []struct {
		story             string
		before, presented string   // the certificates at 10.0.0.2
		observed          Standing // MasterPending: nothing was observed
		standing          Standing
		want              string
	}{
		{"named", "", "10.0.0.2", Unlisted, Unlisted, accept},
		{"unlisted", "", "wiki", Unlisted, Unlisted, refuse},
		{"listed", "", "b", Listed, Listed, accept},
		{"the master", "a", "b", Vouched, Vouched, accept},
		{"at startup", "", "wiki", MasterPending, MasterPending, wait},
		{"nothing is remembered", "", "b", MasterPending, MasterAway, accept},
		{"unlisted before the master failed", "", "wiki", Unlisted, MasterAway, refuse},
		{"renamed while listed", "b", "c", Listed, MasterAway, accept},
		{"a former master returns", "b", "b extra", Unlisted, Unlisted, accept},
		{"a master that was never reached returns", "", "b", Vouched, Unlisted, accept},
		{"a former master's address", "b", "wiki", Vouched, Unlisted, refuse},
		{"it has another server's certificate", "", "master", Unlisted, Unlisted, accept},
		{"a former replica's address", "b localhost *.corp CN=node", "wiki localhost *.corp CN=node", Unlisted, Unlisted, refuse},
		{"an outdated listing", "b", "wiki", Listed, Listed, refuse},
		{"no longer named", "b 10.0.0.2", "wiki", Vouched, Vouched, refuse},
		{"no longer named, without a master", "b 10.0.0.2", "wiki", Listed, MasterAway, refuse},
		{"renewed without its IP", "b 10.0.0.2", "b", Listed, MasterAway, accept},
		{"renewed from an IP to a name", "CN=b 10.0.0.2", "CN=b b.example", Vouched, Vouched, accept},
		{"no names at all", "localhost", "localhost", Unlisted, Unlisted, accept},
	} {
		m := Memory{}
		m.Learn(certificate("master"), target("10.0.0.1", Vouched))
		m.Learn(certificate("wiki"), Target{Key: Key{"another group", "10.0.0.2:6379"}})
		m.Observe(target("10.0.0.2", c.observed))
		if c.before != "" {
			m.Learn(certificate(c.before), target("10.0.0.2", c.observed))
		}
		got := accept
		switch err := m.Judge(time.Minute, Policy{}, certificate(c.presented), target("10.0.0.2", c.standing)); {
		case err == ErrUndecided:
			got = wait
		case err != nil:
			require.ErrorContains(t, err, MismatchPrefix+"the certificate does not carry the expected identity '10.0.0.2'")
			got = refuse
		}
		require.Equal(t, c.want, got, c.story)
	}
}

// Rule: B-126.
func TestRenamedCertificateNeedsANewerAcknowledgement(t *testing.T) {
	m, replica := Memory{}, target("10.0.0.2", Listed)
	require.True(t, m.Learn(certificate("old"), replica))
	require.False(t, m.Learn(certificate("old"), replica))
	replica.AliveAt = 9 * time.Second
	require.Error(t, m.Judge(10*time.Second, Policy{}, certificate("new"), replica))
	require.Error(t, m.Judge(20*time.Second, Policy{}, certificate("new"), replica))
	replica.AliveAt = 11 * time.Second
	require.NoError(t, m.Judge(21*time.Second, Policy{}, certificate("new"), replica))
	require.Error(t, m.Judge(22*time.Second, Policy{}, certificate("wiki"), replica))

	require.Equal(t, "mm", m.GroupAt(replica.Address, certificate("old")))
	require.Empty(t, m.GroupAt(replica.Address, certificate("wiki")))
	require.False(t, m.Retain(map[Key]bool{replica.Key: true}))
	require.True(t, m.Retain(nil))
	require.Empty(t, m)
}

// Rule: B-126.
func TestHostNameDoesNotClaimItsIP(t *testing.T) {
	m, server := Memory{}, target("10.0.0.2", Vouched)
	server.Hosts, server.IP = []string{"db1.example"}, "10.0.0.2"
	m.Learn(certificate("db1.example"), server)
	server = target("10.0.0.2", Vouched) // after a restart
	m.Learn(certificate("db1.example"), server)
	require.ErrorContains(t, m.Judge(0, Policy{}, certificate("wiki"), server), "which the previous one did")

	server.Standing, server.AliveAt = Listed, time.Second
	require.NoError(t, m.Judge(0, Policy{}, certificate("db4.example"), server), "a new host has the IP, and replicates")
	m.Learn(certificate("db4.example"), server)
	require.NoError(t, m.Judge(0, Policy{}, certificate("renamed"), target("10.0.0.2", Vouched)), "the old name no longer applies")
}
