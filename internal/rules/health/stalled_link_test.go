package health

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

// sampleOf describes a master at offset 1000 and its replica "a" at 900. Later lines override earlier ones.
func sampleOf(masterLines, replicaLines string) LinkSample {
	lines := strings.NewReplacer(" ", "\r\n").Replace
	text := lines("role:master master_replid:x master_repl_offset:1000 repl_backlog_size:400 " + masterLines)
	master := replication.ParseInfo([]byte(text))
	replica := replication.ParseInfo([]byte(lines("role:slave master_replid:x master_link_status:up slave_repl_offset:900 " + replicaLines)))
	return LinkSample{Master: &master, Replica: &replica, MasterText: text, Listed: &replication.Reported{Host: "a", Port: 1}, Synchronous: true}
}

func entryOf(host, state string, offset, lag int) string {
	return fmt.Sprintf("slave0:ip=%s,port=1,state=%s,offset=%d,lag=%d ", host, state, offset, lag)
}

// firstRepair polls until the watch asks for a repair or ends.
func firstRepair(replyTime time.Duration, sample func(poll int) LinkSample) LinkRepair {
	var w LinkWatch
	w.Start(0)
	for poll := 0; w.Active(); poll++ {
		s := sample(poll)
		s.QueriedAt = time.Duration(poll) * 100 * time.Millisecond
		repair := w.Observe(s, s.QueriedAt+replyTime)
		if repair != LeaveLink {
			return repair
		}
	}
	return LeaveLink
}

// Rule: B-736.
func TestLinkWatch(t *testing.T) {
	const (
		quiet   = "master_last_io_seconds_ago:9 "
		down    = "master_link_status:down master_link_down_since_seconds:20 "
		shifted = "master_replid:y master_replid2:x second_repl_offset:950 "
	)
	live, stalled := entryOf("a", "online", 900, 1), entryOf("a", "online", 900, 9)
	for _, c := range []struct {
		name, master, replica string
		want                  LinkRepair
	}{
		{"both directions", stalled, quiet, CloseLink},
		{"stream only", live, quiet, CloseLink},
		{"acknowledgements only", stalled, "", CloseLink},
		{"dropped by the master", "", quiet + "slave_repl_offset:1", CloseLink},
		{"connecting", "", down, RedialLink},
		{"connecting to a promoted master", shifted + "uptime_in_seconds:99", down, RedialLink},
		{"restarted master", shifted + "uptime_in_seconds:5", down, LeaveLink},
		{"other data", "master_replid:y", quiet, LeaveLink},
		{"idle", live, quiet + "slave_repl_offset:1000", LeaveLink},
		{"paused", live, "", LeaveLink},
		{"repaired by a peer", stalled + live, "", LeaveLink},
		{"just closed by a peer", stalled, down + "master_link_down_since_seconds:0", LeaveLink},
		{"beyond the backlog", stalled, quiet + "slave_repl_offset:799", LeaveLink},
		{"awaiting a snapshot", entryOf("a", "wait_bgsave", 0, 9), down, LeaveLink},
		{"in a full sync", stalled, down + "master_sync_in_progress:1", LeaveLink},
		{"loading", stalled, down + "loading:1", LeaveLink},
	} {
		sample := func(int) LinkSample { return sampleOf(c.master, c.replica) }
		require.Equal(t, c.want, firstRepair(320*time.Millisecond, sample), c.name)
		require.Equal(t, LeaveLink, firstRepair(3*time.Second, sample), "%s, with a slow server", c.name)
	}
	advancing := func(poll int) LinkSample { return sampleOf(entryOf("a", "online", 800+poll/3, 9), "") }
	require.Equal(t, LeaveLink, firstRepair(0, advancing))
	resumed := func(poll int) LinkSample {
		if poll < 10 {
			return sampleOf(stalled, "")
		}
		return sampleOf(live, "")
	}
	require.Equal(t, LeaveLink, firstRepair(0, resumed), "its next acknowledgement takes a second")
}

// Rule: B-736.
func TestMasterClosesItsLinksOnlyForBlockedWrites(t *testing.T) {
	live, stalled := entryOf("b", "online", 1000, 0), entryOf("b", "online", 900, 9)
	for _, c := range []struct {
		name, others string
		needed       int
		want         bool
	}{
		{"all stalled", stalled, 1, true},
		{"enough work", live, 1, false},
		{"too few work", live, 2, true},
		{"an old link masks the new one", stalled + live, 1, true},
		{"another is in a full sync", entryOf("b", "send_bulk", 0, 9), 1, false},
		{"another is beyond the backlog", entryOf("b", "online", 1, 9), 1, false},
	} {
		require.Equal(t, c.want, sampleOf(entryOf("a", "online", 900, 9)+c.others, "").BlocksWrites(c.needed), c.name)
	}
}

// Rule: B-736.
func TestAsynchronousLinkIsClosedOnlyIfTheReplicaReceivesNothing(t *testing.T) {
	for replica, want := range map[string]LinkRepair{
		"master_last_io_seconds_ago:0":                        LeaveLink, // it is busy
		"master_last_io_seconds_ago:9 slave_repl_offset:1000": LeaveLink, // it is busy, and the master is idle
		"master_last_io_seconds_ago:9":                        CloseLink,
	} {
		sample := sampleOf(entryOf("a", "online", 900, 3), replica)
		sample.Synchronous = false
		require.Equal(t, want, firstRepair(0, func(int) LinkSample { return sample }), replica)
	}
}
