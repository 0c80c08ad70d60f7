package replication

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDefaultInfoIsThatOfAnEmptyReply(t *testing.T) {
	require.Equal(t, ParseInfo(nil), DefaultInfo())
}

func TestAMissingRoleIsShownAsSlave(t *testing.T) {
	for role, want := range map[Role]string{Unknown: "slave", Replica: "slave", Master: "master"} {
		require.Equal(t, want, role.Shown())
	}
}

func TestTruncateInfo(t *testing.T) {
	for text, want := range map[string]string{"ab\ncd\n": "ab\ncd\n", "ab\ncde": "ab\ncde", "ab\ncde\n": "ab\n", "abcdefg": ""} {
		kept, isTruncated := TruncateInfo(text, 6)
		require.Equal(t, want, kept, "%q", text)
		require.Equal(t, want != text, isTruncated, "%q", text)
	}
}

func TestUpdateReportsANewMasterAndKeepsReplicaFields(t *testing.T) {
	const first = "role:slave\r\nmaster_host:one\r\nmaster_port:1\r\nslave_priority:7\r\n"
	for name, c := range map[string]struct {
		text, host   string
		priority     int
		hasNewMaster bool
	}{
		"the same master":  {first, "one", 7, false},
		"another spelling": {"role:slave\r\nmaster_host:ONE\r\nmaster_port:1\r\n", "ONE", 100, false},
		"another host":     {"role:slave\r\nmaster_host:two\r\nmaster_port:1\r\n", "two", 100, true},
		"another port":     {"role:slave\r\nmaster_host:one\r\nmaster_port:2\r\n", "one", 100, true},
		"promoted":         {"role:master\r\n", "one", 7, false},
	} {
		in := ParseInfo([]byte(first))
		require.Equal(t, c.hasNewMaster, in.Update(c.text), name)
		require.Equal(t, c.host, in.MasterHost, name)
		require.Equal(t, c.priority, in.Priority, name)
	}
}

func TestRedialDetachesAndFollowsInOneTransaction(t *testing.T) {
	want := [][]string{{"xMULTI"}, {"xSLAVEOF", "127.0.0.1", "0"}, {"xSLAVEOF", "one", "1"}, {"xEXEC"}}
	require.Equal(t, want, Redial(func(command string) string { return "x" + command }, "one", 1))
}
