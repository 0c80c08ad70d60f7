package sentinel

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/sentinel/internal/hello"
)

// Another process's hellos with this Sentinel's run ID are logged once a minute, and their end once. Echoes from any
// local address are not, nor are those in flight when the announced address changes.
//
// Rule: B-932.
func TestAnotherProcessWithOurRunIDIsTold(t *testing.T) {
	boot := watched("mm", "10.0.0.1", 6379, 2)
	boot.Port = 26379
	w := newWires(t, boot)
	w.pass(tickPeriod)
	w.up(6379, false) // from 10.9.9.9
	hello := func(ip string, port int) []string {
		es := w.do("PUBLISH", helloChannel, fmt.Sprintf("%s,%d,%s,0,mm,10.0.0.1,6379,0", ip, port, testID))
		var lines []string
		for _, l := range told(es) {
			if l[0] == '#' {
				lines = append(lines, l)
			}
		}
		return lines
	}
	require.Empty(t, hello("10.9.9.9", 26379))
	line := "# Another process announces this Sentinel's run ID " + testID + ` from "10.9.9.9" port "26380", so the two count as one voter. Give it a different sentinel myid`
	require.Equal(t, []string{line}, hello("10.9.9.9", 26380))
	for range 29 {
		w.pass(2 * time.Second)
		require.Empty(t, hello("10.8.8.8", 26379))
	}
	w.pass(2 * time.Second)
	require.Len(t, hello("10.8.8.8", 26379), 1)
	var over []string
	for _, l := range told(w.wait(7 * time.Second)) {
		if l[0] == '#' && l != "" {
			over = append(over, l)
		}
	}
	require.Contains(t, over, "# No other process announces this Sentinel's run ID now; the conflict lasted 60 s")
	require.Empty(t, w.c.masters[0].peers)

	w.do("SENTINEL", "CONFIG", "SET", "announce-ip", "10.7.7.7", "announce-port", "5000")
	require.Empty(t, hello("10.9.9.9", 26379), "a hello from before the move may still be in flight")
	w.pass(time.Minute)
	require.Empty(t, hello("10.7.7.7", 5000))
	require.Len(t, hello("10.9.9.9", 26379), 1)
}

// Rule: B-932.
func TestOwnIPKeepsChanging(t *testing.T) {
	boot := around(watched("mm", "10.0.0.1", 6379, 2), 1, 0)
	boot.Port = 26379
	w := newWires(t, boot)
	w.pass(tickPeriod)
	w.up(7000, false) // stays connected from 10.9.9.9
	isOwn := func(ip string) bool { return w.c.isOwnHelloAddress([]byte(ip), []byte("26379")) }
	for k := range 2 * hello.MaxLocalIPs {
		ip := fmt.Sprintf("fd00::%x", k+1)
		w.put(LinkUp{Link: w.to(6379, false), Local: ip})
		require.True(t, isOwn(ip), ip)
		require.True(t, isOwn("10.9.9.9"))
		w.down(6379, false, false)
		w.pass(time.Second)
		w.pong(7000)
	}
	require.LessOrEqual(t, len(w.c.localIPs), hello.MaxLocalIPs)
}
