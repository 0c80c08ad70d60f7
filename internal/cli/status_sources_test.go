package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/proxy/proxyd"
	"gosentinel/internal/wire/resp"
)

// Rule: O-114.
func TestStatusOmitsOnlyTheProxiesThatAreGone(t *testing.T) {
	client := func(host, id string, isEmbedded bool, port, idle int) string {
		a := proxyd.Announcement{ID: id, Master: "m", Embedded: isEmbedded, Listeners: map[string][]string{"listen": {fmt.Sprint(":", port)}}}
		return fmt.Sprintf("id=1 addr=%s:40000 name=%s idle=%d\n", host, a.ClientName(), idle)
	}
	g := newReadyGroup(t)
	g.Reply("sentinel proxy", resp.Err("NOPERM denied"))
	// The three Sentinels announce other addresses than their proxies connect from.
	others := client("10.9.0.1", "first", true, 6401, 0) + client("10.9.0.2", "second", true, 6401, 0) + client("10.9.0.99", "idle", true, 6401, 40) +
		client("10.5.0.1", "before-a-reboot", false, 6403, 40) + client("10.5.0.1", "after-a-reboot", false, 6403, 0) +
		client("10.5.0.1", "on-another-port", false, 6404, 40) + client("10.5.0.2", "on-another-host", false, 6403, 40)
	for _, command := range []string{"status", "status m"} {
		g.Reply("client list type pubsub", resp.Str(others))
		out, _ := g.run(t, 0, command)
		require.NotContains(t, out, "! 10.5.0.1:6403")
		for _, address := range []string{"10.9.0.99:6401", "10.5.0.1:6404", "10.5.0.2:6403"} {
			require.Regexp(t, "! "+address+" .* unresponsive\n", out)
		}

		g.Reply("client list type pubsub", resp.Str(others+client("10.9.0.3", "third", true, 6401, 0)))
		out, _ = g.run(t, 0, command)
		require.NotContains(t, out, "10.9.0.99", "no Sentinel is left for the idle proxy")
	}
	out, _ := g.run(t, 0, "status m")
	require.Contains(t, out, ". 10.5.0.1:6403")
}

// Rule: O-142.
func TestStatusNamesTheReportingSentinel(t *testing.T) {
	g := newScriptedGroup(t, 3)
	g.Reply("sentinel explain m json", resp.Str(`{"master":"m","sentence":"this Sentinel waits","service":{"in_minority":true,"proxied":true}}`))
	g.Reply("sentinel findings", resp.List(warningRow("member-count", "m", "", "this Sentinel knows only 1"),
		warningRow("two-sentinels", "m", "", "This Sentinel has one peer")), 0)
	g.Reply("sentinel findings", resp.List(warningRow("open-port", "", "", "this Sentinel is open")), 1)
	out, _ := g.run(t, 1, "status")
	for _, text := range []string{"unless only Sentinel 10.0.0.11:26379 is isolated", "Sentinel 10.0.0.11:26379 knows only 1",
		"Sentinel 10.0.0.11:26379 has one peer", "Sentinel 10.0.0.11:26379 waits", ". 10.0.0.12:26379: this Sentinel is open"} {
		require.Contains(t, out, text)
	}
	require.Equal(t, 1, strings.Count(strings.ToLower(out), "this sentinel"), "only after its own address")
}
