package sentinel

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/connerr"
	"gosentinel/sentinel/internal/problems"
)

// logged returns the log-only warnings among effects.
func logged(es []Effect) (lines []string) {
	for _, e := range es {
		if a, ok := e.Action.(Emit); ok && a.Event.LogOnly && a.Event.Level == event.LevelWarning {
			lines = append(lines, a.Event.Line())
		}
	}
	return lines
}

// lastSend is the tag of the last command on a connection that starts with word.
func (w *wires) lastSend(port int, pubsub bool, word string) Tag {
	w.t.Helper()
	sends := w.sent[w.to(port, pubsub)]
	for i := len(sends) - 1; i >= 0; i-- {
		if sends[i].Cmds[0][0] == word {
			return sends[i].Tag
		}
	}
	require.Fail(w.t, "not sent", "%s to %d", word, port)
	return 0
}

// An error reply is logged once, again after a minute while it lasts, and when it ends. The logged text is short, and
// contains no control characters and no password.
//
// Rule: W-32, B-930, B-931.
func TestErrorsOfInstancesAreTold(t *testing.T) {
	for _, tc := range []struct {
		port        int
		command, is string
		good        resp.Value
		want, over  string
	}{
		{6379, "AUTH", "WRONGPASS invalid", resp.OK, "replies to AUTH with an error: WRONGPASS invalid", "no longer replies to AUTH with an error"},
		{6379, "AUTH", "ERR unknown command 'AUTH', with args beginning with: 'pw' ", resp.OK, "replies to AUTH with an error: ERR unknown command 'AUTH'", "no longer replies to AUTH with an error"},
		{6379, "AUTH", "ERR what is pw", resp.OK, "replies to AUTH with an error: ERR what is ***", "no longer replies to AUTH with an error"},
		{6379, "CLIENT", "NOPERM x", resp.OK, "replies to CLIENT with an error: NOPERM x", "no longer replies to CLIENT with an error"},
		{6379, "PING", "NOPERM a\r\n\x1b[2J\xff", resp.Status("PONG"), "replies to PING with an error: NOPERM a  ?[2J?", "no longer replies to PING with an error"},
		{6379, "PING", "MISCONF x", resp.Status("PONG"), "replies to PING with an error: MISCONF x", "no longer replies to PING with an error"},
		{6379, "PING", "LOADING x", resp.Status("PONG"), "replies to PING with an error: LOADING x", "no longer replies with the error LOADING"},
		{6379, "PING", "MASTERDOWN x", resp.Status("PONG"), "replies to PING with an error: MASTERDOWN x", "no longer replies with the error MASTERDOWN"},
		{6379, "PING", "BUSY x", resp.Status("PONG"), "replies to PING with an error: BUSY x", "no longer replies with the error BUSY"},
		{6379, "PING", "NOAUTH x", resp.Status("PONG"), "replies to PING with an error: NOAUTH x", "no longer replies with the error NOAUTH"},
		{6379, "CLIENT", "ERR max number of clients reached", resp.OK, "refuses connections: ERR max number of clients reached", "accepts connections again"},
		{6379, "CLIENT", "DENIED Redis is running in protected mode", resp.OK, "refuses connections: DENIED Redis is running in protected mode", "accepts connections again"},
		{6379, "INFO", "NOPERM x", resp.Str("role:master\r\n"), "replies to INFO with an error: NOPERM x", "no longer replies to INFO with an error"},
		{6379, "PUBLISH", "OOM " + strings.Repeat("x", 1000), resp.Int(0), "replies to PUBLISH with an error: OOM " + strings.Repeat("x", problems.MaxText-4), "no longer replies to PUBLISH with an error"},
		{26379, "SENTINEL", "NOPERM x", opinion(0, "*", 0), "replies to SENTINEL with an error: NOPERM x", "no longer replies to SENTINEL with an error"},
		{26379, "INFO", "NOPERM x", resp.Str(""), "replies to INFO with an error: NOPERM x", "no longer replies to INFO with an error"},
	} {
		t.Run(tc.command+" "+tc.is[:min(len(tc.is), 30)], func(t *testing.T) {
			boot := around(watched("mm", "10.0.0.1", 6379, 2), 0, 1)
			pass := conf.NewSecret("pw")
			boot.Masters[0].AuthPass = &pass
			w := newWires(t, down(boot, time.Second))
			w.pass(tickPeriod)
			w.up(26379, false)
			if tc.port == 26379 {
				w.pass(900 * time.Millisecond)
				w.pong(26379)
				w.pass(200 * time.Millisecond) // the master is down, so the peer is queried
			} else {
				w.up(6379, false)
			}
			subject := "master mm 10.0.0.1 6379 "
			if tc.port == 26379 {
				subject = "sentinel " + peerID(0) + " 10.0.0.3 26379 @ mm 10.0.0.1 6379 "
			}
			tag := w.lastSend(tc.port, false, tc.command)
			cn := w.c.conns[tag.Link()]
			sent, ok := cn.takePending(tag)
			require.True(t, ok)
			say := func(v resp.Value) []string {
				w.c.now = w.now
				w.c.logReplyProblems(cn, sent.kind, &v)
				return logged(w.c.finishStep())
			}
			require.Equal(t, []string{subject + tc.want}, say(resp.Err(tc.is)))
			w.advance(59 * time.Second)
			require.Empty(t, say(resp.Err(tc.is)), "not twice in a minute")
			w.advance(time.Second)
			require.Equal(t, []string{subject + tc.want}, say(resp.Err(tc.is)), "again after one")
			require.Equal(t, []string{subject + tc.over + " (the problem lasted 60 s)"}, say(tc.good))
			require.Empty(t, say(tc.good))
			require.Empty(t, say(resp.Err(tc.is)), "still not twice in a minute")
			require.Empty(t, say(tc.good), "the end of an unlogged problem is not logged")
		})
	}
}

// Rule: W-32, B-115.
func TestARefusedSubscriptionIsTold(t *testing.T) {
	w := newWires(t, watched("mm", "10.0.0.1", 6379, 2))
	w.pass(tickPeriod)
	w.up(6379, true)
	subject := "master mm 10.0.0.1 6379 "
	require.Equal(t, []string{subject + "replies to SUBSCRIBE with an error: NOPERM x"},
		logged(w.step(Hello{Link: w.to(6379, true), Failed: true, Payload: []byte("NOPERM x")})))
	w.open = nil
	w.pass(2 * time.Second)
	require.Equal(t, []string{subject + "no longer replies to SUBSCRIBE with an error (the problem lasted 2 s)"},
		logged(w.step(Hello{Link: w.to(6379, true)})))
}

// Repeated ends before the first reply and TLS failures are logged. Refusals and timeouts are left to +sdown.
//
// Rule: W-32.
func TestConnectionsThatEndAreTold(t *testing.T) {
	for _, tc := range []struct {
		name, reason string
		up           bool
		want         string
		times        int
	}{
		{"closed at once", "Server closed the connection", true, "closes connections without replying: Server closed the connection", 3},
		{"handshake", "TLS handshake: x509: bad\x1b", false, "refuses connections: TLS handshake: x509: bad?", 1},
		{"hung", connerr.HandshakeTimeout, false, "does not respond to new connections: Connection timed out during the handshake", 3},
		{"reset", "Connection reset by peer" + connerr.InHandshake, false, "closes connections without replying: Connection reset by peer during the handshake", 3},
		{"long", "TLS handshake: " + strings.Repeat("x", problems.MaxText) + "; renew it", false, "refuses connections: TLS handshake: " + strings.Repeat("x", problems.MaxText) + "; renew it", 1},
		{"no TLS here", "Failed to initialize TLS", false, "refuses connections: Failed to initialize TLS", 1},
		{"refused", "Connection refused", false, "", 5},
	} {
		t.Run(tc.name, func(t *testing.T) {
			w := newWires(t, watched("mm", "10.0.0.1", 6379, 2))
			w.pass(tickPeriod)
			markServersReached(w.c)
			var lines []string
			for k := range tc.times {
				require.Empty(t, lines, "%d", k)
				id := w.to(6379, false)
				if tc.up {
					w.up(6379, false)
				}
				w.open = without(w.open, id)
				es := w.step(LinkDown{Link: id, Reason: tc.reason})
				w.take(es)
				lines = append(lines, logged(es)...)
				w.pass(time.Second)
			}
			if tc.want == "" {
				require.Empty(t, lines)
				return
			}
			require.Equal(t, []string{"master mm 10.0.0.1 6379 " + tc.want}, lines)
			w.up(6379, false)
			es := w.step(Answer{Tag: w.lastSend(6379, false, "CLIENT"), Value: resp.OK})
			require.Len(t, logged(es), 1)
			require.Contains(t, logged(es)[0], " accepts connections again (the problem lasted ")
		})
	}
}

// Dropped hellos are logged with the sender's run ID, and so is their later acceptance. Hellos that name another master
// are logged too.
//
// Rule: W-32, R-19.
func TestHellosThatCannotBeUsedAreTold(t *testing.T) {
	w := newWires(t, watched("mm", "10.0.0.1", 6379, 2))
	w.pass(tickPeriod)
	w.up(6379, true)
	hear := func(payload string) []string {
		return logged(w.step(Hello{Link: w.to(6379, true), Payload: []byte(payload)}))
	}
	good := helloOf(0, 0, "10.0.0.1,6379", 0)
	require.Equal(t, []string{"The hello of Sentinel " + peerID(0) + " about mm from master mm 10.0.0.1 6379 was dropped: its port is 0 (1 dropped so far)"},
		hear(strings.Replace(good, "26379", "0", 1)))
	require.Empty(t, hear(strings.Replace(good, "26379", "0", 1)))
	require.Len(t, hear(strings.Replace(helloOf(1, 0, "10.0.0.1,6379", 0), "26380", "0", 1)), 1, "another one")
	w.pass(3 * time.Second)
	require.Equal(t, []string{"Hellos of Sentinel " + peerID(0) + " about mm are accepted again after 3 s"}, hear(good))

	require.Equal(t, []string{"sentinel " + peerID(0) + " 10.0.0.3 26379 @ mm 10.0.0.1 6379 announces 10.0.0.9:6379 as the master, but this Sentinel has a different address and both have config epoch 0. Correct the sentinel monitor line on one of them"},
		hear(helloOf(0, 0, "10.0.0.9,6379", 0)))
	w.pass(2 * time.Second)
	require.Empty(t, hear(helloOf(0, 0, "10.0.0.9,6379", 0)))
	require.Equal(t, []string{"sentinel " + peerID(0) + " 10.0.0.3 26379 @ mm 10.0.0.1 6379 agrees on the address of mm (the problem lasted 2 s)"}, hear(good))
}

// Whatever an instance sends, at most sixteen of its problems are remembered and logged per minute.
//
// Rule: W-32, R-19, S2.7.
func TestComplaintsAreBounded(t *testing.T) {
	r := newRig(t, watched("mm", "10.0.0.1", 6379, 2))
	m := r.c.byName["mm"]
	lines := 0
	junk := func(n int) {
		for i := range n {
			lines += len(logged(r.do("PUBLISH", helloChannel, fmt.Sprintf("10.0.0.3,0,%040x,0,mm,10.0.0.1,6379,0", i))))
		}
	}
	junk(1000)
	require.Equal(t, problems.MaxTracked, lines)
	require.Len(t, m.link.openProblems, problems.MaxTracked)
	r.wait(time.Minute)
	junk(2000)
	require.Equal(t, 2*problems.MaxTracked, lines)
	require.Len(t, m.link.openProblems, problems.MaxTracked)
}

// A server whose INFO has no role is shown as a slave, as in Redis Sentinel. No replica is pointed to it, it does not
// count as down, and the log reports the problem.
//
// Rule: B-520, B-522, B-311, B-931.
func TestInfoWithoutARoleIsNoMaster(t *testing.T) {
	w := newWires(t, around(watched("mm", "10.0.0.1", 6379, 2), 1, 0))
	w.pass(tickPeriod)
	w.up(6379, false)
	w.up(7000, false)
	m := w.c.byName["mm"]
	info := func(port int, text string) []string {
		es := w.step(Answer{Tag: w.lastSend(port, false, "INFO"), Value: resp.Str(text)})
		w.take(es)
		return told(es)
	}
	require.Equal(t, []string{
		"- -role-change master mm 10.0.0.1 6379 new reported role is slave",
		"# master mm 10.0.0.1 6379 reports no role in INFO (redis_mode:sentinel), so it is not a Redis server that can be monitored. Check the address",
	}, info(6379, "redis_version:7.0.15\r\nredis_mode:sentinel\r\n"))
	require.Equal(t, []string{
		"- -role-change slave 10.0.0.2:7000 10.0.0.2 7000 @ mm 10.0.0.1 6379 new reported role is slave",
		"# slave 10.0.0.2:7000 10.0.0.2 7000 @ mm 10.0.0.1 6379 reports no role in INFO (no redis_mode), so it is not a Redis server that can be monitored. Check the address",
	}, info(7000, "# Nothing\r\n"))
	_, fields := pairs(t, w.ask("SENTINEL", "MASTER", "mm"))
	require.Equal(t, "slave", fields["role-reported"])
	require.False(t, w.c.isHealthyMaster(m))
	require.False(t, m.replicas[0].isStray())
	for range 80 {
		w.pass(time.Second)
		w.pong(6379)
	}
	require.False(t, m.sdown)
	require.Equal(t, []string{
		"- +role-change master mm 10.0.0.1 6379 new reported role is master",
		"# master mm 10.0.0.1 6379 reports a role in INFO again (the problem lasted 80 s)",
	}, info(6379, "redis_mode:standalone\r\nrole:master\r\n"))
}
