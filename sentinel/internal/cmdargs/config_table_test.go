package cmdargs

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"gosentinel/conf"
	"gosentinel/sentinel/internal/refusal"
)

// Rule: K-2.11.
func TestConfigGetListsEachKeyOnceInArgumentOrder(t *testing.T) {
	s := Settings{ResolveHostnames: true, AnnouncePort: 7, SentinelPass: conf.NewSecret("pw"), LogLevel: "NOTICE"}
	for patterns, want := range map[string][]string{
		"nothing":                nil,
		"loglevel announce-port": {"loglevel", "notice", "announce-port", "7"},
		"*-HOSTNAMES":            {"resolve-hostnames", "yes", "announce-hostnames", "no", "tls-verify-hostnames", "auto"},
		"*-pass sentinel-*":      {"sentinel-pass", "pw", "sentinel-user", ""},
	} {
		var got []string
		for _, v := range s.Get(words(patterns)).Unfold().Elems {
			got = append(got, v.Str)
		}
		assert.Equal(t, want, got, patterns)
	}
}

// Rule: K-2.11, B-1110.
func TestConfigSetValueLimits(t *testing.T) {
	before := Settings{AnnounceIP: "old", AnnouncePort: 1}
	for _, tc := range []struct {
		key, value string
		want       Settings
		rejected   string
	}{
		{key: "announce-ip", value: "", want: Settings{AnnouncePort: 1}},
		{key: "announce-ip", value: "::1", want: Settings{AnnounceIP: "::1", AnnouncePort: 1}},
		{key: "announce-ip", value: "a,b", rejected: "ERR Invalid value 'a,b' to SENTINEL CONFIG SET 'announce-ip'"},
		{key: "announce-port", value: "0", want: Settings{AnnounceIP: "old"}},
		{key: "announce-port", value: "65535", want: Settings{AnnounceIP: "old", AnnouncePort: 65535}},
		{key: "Announce-Port", value: "65536", rejected: "ERR Invalid value '65536' to SENTINEL CONFIG SET 'Announce-Port'"},
		{key: "announce-port", value: "-1", rejected: "ERR Invalid value '-1' to SENTINEL CONFIG SET 'announce-port'"},
		{key: "resolve-hostnames", value: "1", rejected: "ERR Invalid value '1' to SENTINEL CONFIG SET 'resolve-hostnames'"},
		{key: "sentinel-user", value: "u", want: Settings{AnnounceIP: "old", AnnouncePort: 1, SentinelUser: "u"}},
		{key: "sentinel-user", value: "a\x00b", rejected: InvalidCharacter},
	} {
		change, rejected := before.ParseSet([][]byte{[]byte(tc.key), []byte(tc.value)}, nil)
		assert.Equal(t, tc.rejected, refusal.Text(rejected), "%s %q", tc.key, tc.value)
		assert.Equal(t, tc.want, change.To, "%s %q", tc.key, tc.value)
	}
}

// Rule: C-160.
func TestPasswordFileBlocksOnlyThePassword(t *testing.T) {
	file := &conf.SecretFile{Setting: "sentinel-pass-file", Path: "/run/pass"}
	for line, want := range map[string]string{
		"sentinel-user u":                 "",
		"sentinel-user u sentinel-pass p": "ERR This password comes from sentinel-pass-file; edit /run/pass instead",
	} {
		_, rejected := Settings{}.ParseSet(words(line), file)
		assert.Equal(t, want, refusal.Text(rejected), line)
	}
}
