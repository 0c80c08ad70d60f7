package page

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/tier"
	"gosentinel/sentinel/status"
)

// smallWindow saves the time to paint each master, in tests that open many.
var smallWindow = chromedp.EmulateViewport(800, 200)

// show opens another master, and waits for its details.
func (b *tab) show(name string) {
	b.t.Helper()
	b.until(`location.hash = '#/m/' + encodeURIComponent(` + quote(name) + `)`)
	b.until(`document.querySelector('h1')?.textContent.startsWith(` + quote(name+" ") + `) && document.querySelector('#settings')`)
}

// lists waits until the elements that a selector finds have exactly these texts.
func (b *tab) lists(selector string, texts ...string) {
	b.t.Helper()
	b.until(`[...document.querySelectorAll(` + quote(selector) + `)].map(e => e.textContent.trim()).join('|') === ` + quote(strings.Join(texts, "|")))
}

// offers waits until the commands to copy are exactly these subcommands.
func (b *tab) offers(subcommands ...string) {
	b.t.Helper()
	b.until(`[...document.querySelectorAll('.cmd code')].map(e => e.textContent.split(' --sentinel')[0].split(' ').slice(1, -1).join(' ')).join() === ` + quote(strings.Join(subcommands, ",")))
}

// The Servers table shows every server.
//
// Rule: O-51, O-54.
func TestDeadServers(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	fixture.Admit(t)
	shards, clusters := sharded()
	shard := shards[0]
	shard.ReplicaList[0].State, shard.ReplicaList[0].Resources = "suspected", nil
	shard.ReplicaList[1].State, shard.ReplicaList[1].Resources = "disconnected", nil
	shard.SentinelList[0].State = "suspected"

	// A frozen server keeps its connection for a while, and so its last INFO.
	frozen := healthy("frozen", "10.0.5.1")
	frozen.State, frozen.ReplicaList[0].State, frozen.ReplicaList[1].LinkUp = "down", "suspected", false

	electing := healthy("electing", "10.0.5.1")
	electing.State, electing.Resources = "failing_over", nil

	// Until the switch, the promoted server is both the master and one of the replicas.
	promoted := healthy("promoted", "10.0.5.1")
	promoted.State, promoted.Address, promoted.ReplicaList[0].LinkUp = "failing_over", promoted.ReplicaList[0].Replica, false

	// The heading of a master without ODOWN says "Suspected" too.
	suspected := healthy("suspected", "10.0.5.1")
	suspected.State = "suspected"

	a := newAPI(append(shards, suspected, frozen, electing, promoted), nil)
	a.clusters = clusters
	b := open(t, a, "")
	b.do(smallWindow)
	for _, tc := range []struct {
		name       string
		conditions []string
	}{
		{"electing", []string{"down", "OK", "OK"}},
		{"frozen", []string{"down", "down", "not replicating"}},
		{"suspected", []string{"suspected", "OK", "OK"}},
		{"promoted", []string{"OK", "OK"}},
		{"drx/m1", []string{"OK", "down", "disconnected"}},
	} {
		b.show(tc.name)
		b.lists("#servers [data-label=Condition]", tc.conditions...)
	}
	b.fits(320)
	b.until(`[...document.querySelectorAll('#servers td')].every(e => e.getBoundingClientRect().right <= innerWidth)`)
	b.calm()
}

// Rule: O-51, O-54.
func TestFindingLevels(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	fixture.Admit(t)
	d := healthy("orders", "10.0.5.1")
	rewrite := status.Finding{Code: "rewrite-needed", Level: status.FindingWarning, Server: "10.0.5.11:6379", Text: "server 10.0.5.11:6379 has failed to write its append-only file"}
	d.FindingList = []status.Finding{
		{Code: "no-min-replicas", Level: status.FindingInfo, Text: "min-replicas-to-write is off"},
		rewrite,
		{Code: "claimed", Level: status.FindingWarning, Address: "10.0.5.13:6379", Text: "monitored as a master"},
		{Code: "lost-writes", Level: status.FindingWarning, Text: "the promotion of 10.0.5.11:6379 may have lost writes. The journal on 10.0.5.12 has them. Run `gosentinel ack orders`",
			Step: "Run `gosentinel ack orders`"},
	}
	d.Problems = status.ProblemsOf(d.FindingList)
	d.Diagnosis = d.Diagnose(nil)
	b := open(t, newAPI([]*status.Detail{d}, nil), "#/m/orders")
	b.lists(".finding b:not(.step b)", "lost-writes", "rewrite-needed", "claimed", "no-min-replicas")
	b.lists(`.finding:has([href="#triangle"]) b:not(.step b)`, "lost-writes", "rewrite-needed", "claimed")
	b.lists(`.finding:has([href="#info"]) b`, "no-min-replicas")
	b.says(".finding", "claimed: 10.0.5.13:6379: monitored as a master")
	b.says(".finding", "The journal on 10.0.5.12")
	b.lists(".step code", "gosentinel ack orders")
	b.until(`!document.querySelector('#list, canvas')`)
	b.says("h1", "Writes may be lost")
	b.lists("#servers [data-label=Condition]", "rewrite-needed", "OK", "claimed")
	for _, name := range []string{"light", "dark"} {
		b.do(theme(name))
		b.accessible(name)
	}
	b.calm()
}

// Rule: O-143.
func TestWarningsAboutTheSentinel(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	fixture.Admit(t)
	a := newAPI([]*status.Detail{healthy("orders", "10.0.5.1")}, nil)
	a.problems = status.Problems{
		{Code: "tls-expiry", Level: status.FindingWarning, Text: "the TLS certificate expires soon"},
		{Code: "never-reached", Level: status.FindingWarning, Master: "drx", Text: "no seed has replied"},
	}
	b := open(t, a, "")
	b.lists(`.fleet .finding.warning:has([href="#triangle"]) b`, "tls-expiry", "never-reached")
	b.says(".fleet .finding", "drx: no seed has replied")
	b.screenshots("sentinel-warnings")
	b.calm()
}

// Rule: O-53.
func TestFailedFirstLoadIsRepeated(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	fixture.Admit(t)
	a := newAPI([]*status.Detail{healthy("orders", "10.0.5.1")}, nil)
	a.denied["/changes"] = "not yet"
	b := open(t, a, "")
	b.says("main", "not yet")
	a.mu.Lock()
	clear(a.denied)
	a.mu.Unlock()
	b.says("h1", "orders")
}

// Rule: O-50.
func TestOffersOnlyPossibleFailovers(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	fixture.Admit(t)
	none, both := []string{"explain"}, []string{"explain", "failover"}
	synchronous := &status.SyncStatus{State: status.SyncActive}
	cases := []struct {
		name  string
		alter func(*status.Detail)
		want  []string
	}{
		{"ready", func(*status.Detail) {}, both},
		{"no-replica", func(d *status.Detail) { d.Promotable = 0 }, none},
		{"in-progress", func(d *status.Detail) { d.State = "failing_over" }, none},
		{"master-down", func(d *status.Detail) { d.State = "down" }, both},
		{"minority", func(d *status.Detail) { d.Usable = 1 }, both},
		{"minority/shard", func(d *status.Detail) { d.Usable, d.Cluster = 1, "minority" }, none},
		{"sync-minority", func(d *status.Detail) { d.Usable, d.Sync = 1, synchronous }, none},
		{"sync-blocked", func(d *status.Detail) { d.State, d.Verdict, d.Sync = "down", status.VerdictNoReplica, synchronous }, none},
	}
	var masters []*status.Detail
	for _, tc := range cases {
		d := healthy(tc.name, "10.0.5.1")
		tc.alter(d)
		masters = append(masters, d)
	}
	b := open(t, newAPI(masters, nil), "")
	b.do(smallWindow)
	for _, tc := range cases {
		b.show(tc.name)
		b.offers(tc.want...)
	}
	b.calm()
}
