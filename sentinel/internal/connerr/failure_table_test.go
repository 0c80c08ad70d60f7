package connerr

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"gosentinel/sentinel/status"
)

// Rule: O-31a.
func TestWhatAFaultSaysAboutTheInstance(t *testing.T) {
	for _, tc := range []struct {
		fault                           status.ConnectionFault
		isUnresponsive, outlastsConnect bool
	}{
		{"", false, false},
		{status.FaultRefused, true, false},
		{status.FaultNetwork, true, false},
		{status.FaultLocal, false, false},
		{status.FaultTLS, true, true},
		{status.FaultClosed, true, true},
		{status.FaultProtected, false, true},
		{status.FaultAuth, false, true},
	} {
		f := Failure{Fault: tc.fault}
		assert.Equal(t, tc.isUnresponsive, f.IsUnresponsive(), tc.fault)
		f.RecordConnected()
		assert.Equal(t, tc.outlastsConnect, f.Fault != "", tc.fault)
	}
}

func TestOnlyALatestMisconfRejectsWrites(t *testing.T) {
	for text, want := range map[string]bool{"MISCONF disk": true, "BUSY script": false, "ERR not MISCONF": false} {
		var f Failure
		f.Record(0, status.FaultReply, "MISCONF earlier")
		f.Record(1, status.FaultReply, text)
		assert.Equal(t, want, f.RejectsWrites(), text)
	}
}

func TestAdviceNamesTheSettingToCheck(t *testing.T) {
	for _, tc := range []struct {
		fault  status.ConnectionFault
		isPeer bool
		want   string
	}{
		{status.FaultAuth, false, "auth-pass"},
		{status.FaultAuth, true, "sentinel-pass"},
		{status.FaultDNS, false, "DNS"},
		{status.FaultRefused, true, "bind setting"},
		{status.FaultNetwork, false, "firewall"},
		{status.FaultLocal, false, "bind-source-addr"},
		{status.FaultTLS, true, "tls-replication"},
		{status.FaultProtected, false, "password"},
	} {
		assert.Contains(t, Advice(tc.fault, tc.isPeer), tc.want)
	}
}
