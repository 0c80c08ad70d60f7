package hello

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
)

const (
	runID = "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
	plain = "10.0.0.3,26379," + runID + ",7,mm,10.0.0.1,6379,5"
	hour  = 3_600_000
)

// Rule: B-401.
func TestMessageRoundTrip(t *testing.T) {
	m, err := Parse(plain)
	require.NoError(t, err)
	require.Equal(t, Message{"10.0.0.3", 26379, runID, 7, "mm", "10.0.0.1", 6379, 5}, m)
	require.Equal(t, plain, m.String())
	require.Equal(t, "bbbbbbbb 10.0.0.3:26379", Sender([]byte(plain)))
}

// Rule: B-422.
func TestParseRejects(t *testing.T) {
	for _, tc := range []struct{ old, new, want string }{
		{"mm", strings.Repeat("m", MaxBytes), "it is too long"},
		{",mm", "", "it does not have 8 fields"},
		{"mm", "m,m", "it does not have 8 fields"},
		{"10.0.0.1", "", "an address is empty"},
		{"26379", "0", "its port is 0"},
		{"26379", "+1", "its port is invalid"},
		{",6379", ",65536", "the master's port is invalid"},
		{runID, "b", "its run ID is invalid"},
		{",7,", ",-1,", "its current epoch is invalid"},
		{",5", ",", "its config epoch is invalid"},
	} {
		_, err := Parse(strings.Replace(plain, tc.old, tc.new, 1))
		require.EqualError(t, err, tc.want)
	}
}

func split(t *testing.T, payload string) Signed {
	t.Helper()
	signed, ok := SplitSigned([]byte(payload))
	require.True(t, ok)
	return signed
}

// Rule: G-91, G-93.
func TestSignature(t *testing.T) {
	secrets := []conf.Secret{conf.NewSecret("first"), conf.NewSecret("second")}
	payload := Sign(plain, hour, &secrets[1])
	signed := split(t, payload)
	require.Equal(t, plain, string(signed.Plain))
	require.EqualValues(t, hour, signed.Stamp())
	require.Same(t, &secrets[1], signed.SignedWith(secrets))
	require.Nil(t, signed.SignedWith(secrets[:1]))
	require.Nil(t, split(t, strings.Replace(payload, ",7,", ",8,", 1)).SignedWith(secrets))
	require.Equal(t, Sign(plain, hour, &secrets[0]), signed.Resign(&secrets[0]))
	_, isSigned := SplitSigned([]byte(plain))
	require.False(t, isSigned)
}

// Rule: G-91.
func TestStampsAfterAClockIsSetBack(t *testing.T) {
	var stamps Stamps
	require.EqualValues(t, 2*hour, stamps.Next(2*hour))
	require.EqualValues(t, 2*hour+1, stamps.Next(2*hour-1000), "a small step back")
	require.EqualValues(t, hour, stamps.Next(hour), "a step back of over MaxSkew")
}

// Rule: G-93.
func TestAcceptRejectsReplays(t *testing.T) {
	var stamps Stamps
	for _, step := range []struct {
		name          string
		stamp         int64
		mayVote, want bool
	}{
		{"too old", hour - maxSkewMS - 1, false, false},
		{"too far ahead", hour + maxSkewMS + 1, false, false},
		{"on time", hour, false, true},
		{"replayed", hour, false, false},
		{"far ahead, from a voter", 2 * hour, true, true},
		{"on time, but below that stamp", hour + 1, false, false},
		{"from the voter's corrected clock", hour + 2, true, true},
		{"on time after the correction", hour + 3, false, true},
	} {
		signed := split(t, Sign(plain, step.stamp, new(conf.NewSecret("secret"))))
		require.Equal(t, step.want, stamps.Accept(signed, hour, step.mayVote), step.name)
	}
}

// Rule: G-97.
func TestClockAdvancesUntilItExpires(t *testing.T) {
	clock := Clock{Stamp: hour, ReadAt: time.Second}
	stamp, ok := clock.StampAt(3*time.Second, 2*time.Second)
	require.True(t, ok)
	require.EqualValues(t, hour+2000, stamp)
	_, ok = clock.StampAt(4*time.Second, 2*time.Second)
	require.False(t, ok)
	_, ok = Clock{}.StampAt(0, time.Second)
	require.False(t, ok)
}

func TestNamesNeedsFiveFields(t *testing.T) {
	runID, master := Names([]byte("10.0.0.1,26379,id,0,m,"))
	require.Equal(t, "id m", string(runID)+" "+string(master))
	runID, master = Names([]byte("10.0.0.1,26379,id,0,m"))
	require.Nil(t, runID)
	require.Nil(t, master)
}
