package hoststatus

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: O-147.
func TestStatus(t *testing.T) {
	const wallMS = 100
	for _, tc := range []struct {
		text                      string
		hasOwnProblem, isImpaired bool
	}{
		{`{}`, false, false},
		{`{"not_saved":"no space"}`, true, true},
		{`{"certificate":{"NotBefore":1,"NotAfter":200}}`, true, false},
		{`{"certificate":{"NotBefore":1,"NotAfter":99}}`, true, true},
		{`{"proxies":[{"id":"app","name":"mm","port":6380}]}`, false, false},
		{`{"proxies":[{"id":"app","name":"mm","cause":"full"}]}`, false, true},
	} {
		s, isValid := Parse([]byte(tc.text))
		require.True(t, isValid, tc.text)
		require.Equal(t, tc.text, s.Encode())
		require.Equal(t, tc.hasOwnProblem, s.HasOwnProblem(), tc.text)
		require.Equal(t, tc.isImpaired, s.IsImpaired(wallMS), tc.text)
	}
	for _, text := range []string{`{`, `{"not_saved":"` + strings.Repeat("x", MaxBytes) + `"}`} {
		_, isValid := Parse([]byte(text))
		require.False(t, isValid)
	}
}

func TestEmptyStatusIsSentOnlyToClearAnother(t *testing.T) {
	var e Exchange
	failing := Status{NotSaved: "no space"}
	for k, step := range []struct {
		own  Status
		want bool
	}{{Status{}, false}, {failing, true}, {failing, true}, {Status{}, true}, {Status{}, false}} {
		require.Equal(t, step.want, e.ClaimSend(step.own), "step %d", k)
	}
}

func TestOnlyAFirstStatusWithIPsNeedsAReply(t *testing.T) {
	var e Exchange
	withIPs := Status{ServerIPs: map[string]string{"db1": "192.0.2.1"}}
	for _, step := range []struct {
		at     time.Duration
		status Status
		want   bool
	}{{0, withIPs, true}, {9, withIPs, false}, {19, withIPs, true}, {29, Status{}, false}} {
		require.Equal(t, step.want, e.Receive(step.status, step.at, 10), "at %d", step.at)
		require.True(t, e.IsCurrent(step.at+9))
		require.False(t, e.IsCurrent(step.at+10))
	}
}
