package sentinel

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/internal/diagnose"
)

type fleetRig struct {
	*rig
	m *master
}

func newFleet(t *testing.T) fleetRig {
	r := leased(t)
	return fleetRig{r, r.c.byName["mm"]}
}

func (r fleetRig) sendLease(client, holder string, words ...string) {
	in := request(1, append([]string{"SENTINEL", "LEASE", holder, "1"}, words...)...)
	in.Client = client
	r.step(in)
}

func (r fleetRig) refuse(host string) {
	r.sendLease(host, host, "REFUSING", "mm", "AUTH failed: WRONGPASS")
	r.sendLease("", host, "0", "mm")
}

func (r fleetRig) reject(host string) { r.step(ProxyRejected{Name: "mm", Host: host}) }

func causesOf(c *Core, m *master, code diagnose.Code) string {
	var causes []string
	for _, f := range c.findings(m) {
		if f.Code == code {
			causes = append(causes, f.Cause)
		}
	}
	return strings.Join(causes, "\n")
}

// Rule: O-150.
func TestRefusedProxiesAreAnOutageOnlyWithoutOthers(t *testing.T) {
	for name, fail := range map[string]func(fleetRig, string){"by the master": fleetRig.refuse, "by the Sentinel": fleetRig.reject} {
		t.Run(name, func(t *testing.T) {
			r := newFleet(t)
			hasOutage := func() bool { return r.c.serviceFacts(r.m, true).AllProxiesFail }
			embedded := func(millis string) { r.sendLease("gosentinel-proxy,id:e,embedded:yes", "embedded", millis, "mm") }
			embedded("0")
			fail(r, "10.5.0.1")
			require.Contains(t, causesOf(r.c, r.m, diagnose.CodeProxyRefused), "the proxy on host 10.5.0.1")
			require.False(t, hasOutage(), "one host")
			require.False(t, r.m.fleet.AllRefuse(r.c.now.Mono))

			for k := 2; k <= 300; k++ {
				fail(r, fmt.Sprint("10.5.0.", k))
			}
			require.Regexp(t, `on 300 hosts \(10.5.0.1, .{40,50} and 295 more\)`, causesOf(r.c, r.m, diagnose.CodeProxyRefused))
			require.False(t, hasOutage(), "an idle embedded proxy still accepts writes")

			r.wait(15 * time.Second) // a rejected login is reported for that long
			require.Empty(t, causesOf(r.c, r.m, diagnose.CodeProxyRefused))
			fail(r, "10.5.0.1")
			require.True(t, hasOutage(), "the only proxy")
			fail(r, "10.5.0.2")
			embedded("250")
			require.False(t, hasOutage(), "an embedded proxy carries writes")
		})
	}
}

// Rule: SY-18.
func TestARefusalEndsWhenTheProxyNoLongerRepeatsIt(t *testing.T) {
	r := newFleet(t)
	r.refuse("10.5.0.1")
	r.wait(5 * time.Second)
	require.True(t, r.m.fleet.AllRefuse(r.c.now.Mono), "a dormant proxy reports rarely")
	r.sendLease("", "10.5.0.1", "0", "mm")
	require.Empty(t, r.m.fleet.Refusal(r.c.now.Mono))
}

// Rule: O-150.
func TestRejectedLoginsStopNothing(t *testing.T) {
	r := newFleet(t)
	r.step(ProxyRejected{Name: "other", Host: "10.5.0.1"})
	require.Empty(t, causesOf(r.c, r.m, diagnose.CodeProxyRefused))
	r.reject("10.5.0.1")
	require.NotEmpty(t, causesOf(r.c, r.m, diagnose.CodeProxyRefused))
	require.False(t, r.c.serviceFacts(r.m, true).AllProxiesFail, "no proxy has ever used this group")
}

// Rule: O-151.
func TestOnlyALastingPauseIsAFinding(t *testing.T) {
	w := newWires(t, watched("mm", "10.0.0.1", 6379, 1))
	m := w.c.byName["mm"]
	// serve replies as a master does, on which a pause blocks PUBLISH and everything behind it.
	serve := func(d time.Duration, isPaused bool) (wasReported bool) {
		for end := w.now.Mono + d; w.now.Mono < end; w.pass(50 * time.Millisecond) {
			for _, pubsub := range []bool{false, true} {
				if id := w.to(6379, pubsub); id != 0 && w.c.conns[id].state != connUp {
					w.up(6379, pubsub)
				}
			}
			if m.link.pause.ProbedOn() != 0 {
				w.c.pauseProbeReply(m.link)
			}
			m.link.pub.lastMessageAt = w.now.Mono
			for _, p := range append([]pending{}, m.link.cmd.pending.All()...) {
				if isPaused && p.kind.blockedByPause() {
					break
				}
				w.put(Answer{Tag: p.tag, Value: resp.Value{Kind: resp.Simple, Str: "PONG"}})
			}
			wasReported = wasReported || causesOf(w.c, m, diagnose.CodeWritesPaused) != ""
		}
		return wasReported
	}
	for range 4 {
		require.False(t, serve(14*time.Second, true), "a long switchover or backup")
		require.False(t, serve(11*time.Second, false))
	}
	require.True(t, serve(25*time.Second, true))
	o := w.c.overview(m)
	require.Equal(t, "writes have stopped: the master has paused them", o.Diagnose(nil).Outage)
	serve(11*time.Second, false)
	require.False(t, serve(time.Second, false))
}
