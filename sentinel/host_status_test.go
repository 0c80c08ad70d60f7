package sentinel

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/reply"
)

// Rule: O-147.
func TestInfoListsEmbeddedProxies(t *testing.T) {
	r := newShards(t, nil)
	r.knowSettings()
	line := func() string { return reply.InfoFields(string(r.c.infoSection(nil, r.c.now.Mono)))[HostStatusField] }
	require.Empty(t, line())
	r.step(ProxyService{ID: "app", Name: "drx", Port: 6380})
	require.JSONEq(t, `{"proxies":[{"id":"app","name":"drx","address":"10.0.9.1:6380"}]}`, line())
	require.Empty(t, r.c.findFailingProxies(r.c.byName["drx/m1"]))

	r.step(ProxyService{ID: "app", Name: "drx", Port: 6380, Cause: "a=b,\r\nc", Step: "Wait"})
	require.False(t, strings.Contains(line(), "="), "client libraries would split the line")
	var h HostStatus
	require.NoError(t, json.Unmarshal([]byte(line()), &h))
	require.Len(t, h.Proxies, 1)
	require.Equal(t, r.c.findFailingProxies(r.c.byName["drx/m1"])[0].text, h.Proxies[0].Error)
}
