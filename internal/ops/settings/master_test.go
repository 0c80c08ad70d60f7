package settings

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/admin"
	fake "gosentinel/internal/testkit/fakesentinel"
	"gosentinel/internal/wire/resp"
)

// addN adds the master n, whose server replies to INFO with info.
func addN(t *testing.T, g *fake.Group, info string, force bool) (*admin.Report, error) {
	t.Helper()
	if info != "" {
		require.NoError(t, g.Serve("10.2.0.1:6379", func([]string) []resp.Value { return []resp.Value{resp.Str(info)} }))
	}
	c, err := parse("down-after 5s")
	require.NoError(t, err)
	c.Names, c.Force, c.DryRun = []string{"n"}, force, true
	return AddMaster(t.Context(), g.Client(t), Addition{Change: c, Address: admin.Endpoint{Typed: "10.2.0.1:6379"}})
}

// Rule: O-115, O-116.
func TestMastersChangeOnlyWhereTheChangeLasts(t *testing.T) {
	for want, replies := range map[string]fake.Replies{
		"which 'gosentinel apply' manages": {"2: " + settings: fake.Settings("name=state-config-file value=/var/lib/gosentinel/m/state.conf")},
		"runs on Kubernetes": {
			"2: " + settings:    fake.Settings("name=state-config-file value=/data/state.conf"),
			"sentinel master m": fake.Master("ip=cache-server-0.cache-server.default.svc.cluster.local"),
		},
		"cannot save its state":    {"2: info": resp.Str("gosentinel_version:0.8.0\r\ngosentinel_save_error:disk full\r\n")},
		"lacks +sentinel|settings": {"2: " + settings: resp.Err("NOPERM denied")},
		"must respond":             {"2: info": resp.Err("NOAUTH Authentication required.")},
	} {
		g := fake.Start(t, 3, fake.Replies{settings: fake.Settings()}, replies)
		_, err := addN(t, g, "role:master", true)
		fake.RequireError(t, err, admin.Failed, want)
		_, err = RemoveMaster(t.Context(), g.Client(t), Removal{Name: "m", Force: true})
		fake.RequireError(t, err, admin.Failed, want)
	}
}

// Rule: O-115.
func TestAddMasterChecksTheServer(t *testing.T) {
	start := func() *fake.Group { return fake.Start(t, 3, fake.Replies{settings: fake.Settings()}) }
	_, err := addN(t, start(), "role:master\r\ncluster_enabled:1", true)
	fake.RequireError(t, err, admin.Failed, "node of a Redis Cluster")
	_, err = addN(t, start(), "", false)
	fake.RequireError(t, err, admin.Failed, "cannot connect to 10.2.0.1:6379")
	report, err := addN(t, start(), "", true)
	require.NoError(t, err)
	require.Equal(t, "planned planned planned", fake.Results(report))
	require.Equal(t, "monitor 10.2.0.1:6379; down-after-milliseconds 5000; quorum 2", report.Sentinels[0].Detail)
}

// Rule: O-116.
func TestRemoveMasterRefusesDespiteForce(t *testing.T) {
	for want, replies := range map[string]fake.Replies{
		"the command line of 10.0.0.13:26379": {"2: " + settings: fake.Settings("master=m name=quorum source=command-line")},
		"a failover of m is in progress":      {"2: sentinel master m": fake.Master("flags=master,failover_in_progress")},
		"an embedded proxy of 10.0.0.13":      {"2: sentinel proxy": resp.List(fake.Pairs("name=m"))},
		"belongs to a Redis Cluster":          {"sentinel clusters": resp.List(resp.Str("m"))},
	} {
		g := fake.Start(t, 3, fake.Replies{settings: fake.Settings()}, replies)
		_, err := RemoveMaster(t.Context(), g.Client(t), Removal{Name: "m", Force: true})
		fake.RequireError(t, err, admin.Failed, want)
	}
}

// Rule: O-116.
func TestRemoveMasterReportsAPartialFailure(t *testing.T) {
	g := fake.Start(t, 3, fake.Replies{settings: fake.Settings(), "sentinel remove m": resp.OK, "1: sentinel remove m": resp.Err("ERR Failed to save config file.")})
	report, err := RemoveMaster(t.Context(), g.Client(t), Removal{Name: "m", Force: true})
	require.NoError(t, err)
	require.Equal(t, "changed failed changed", fake.Results(report))
	fake.RequireError(t, report.Err, admin.Partial, "10.0.0.12:26379")
}
