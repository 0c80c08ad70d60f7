package web

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/advice"
	"gosentinel/sentinel/status"
)

// Rule: O-53a.
func TestInvocationReachesTheSentinel(t *testing.T) {
	const pod = "c-sentinel-0.c-sentinel.prod.svc.cluster.local:26379"
	for _, tc := range []struct {
		deployment advice.Deployment
		announced  string
		listener   Listener
		want       string
	}{
		{advice.SelfManaged, "127.0.0.1:5000", Listener{Host: "fd00::1", Port: 5000}, "redis-sentinel ack m --sentinel '[fd00::1]:5000'"},
		{advice.SelfManaged, "10.0.0.1:5000", Listener{Port: 5000}, "redis-sentinel ack m --sentinel 10.0.0.1:5000"},
		{advice.SelfManaged, "nat:6000", Listener{Port: 5000, AnnouncedPort: 6000}, "redis-sentinel ack m --sentinel nat:6000"},
		{advice.SelfManaged, "", Listener{Port: 5000, TLSConfig: "/etc/s.conf"}, "redis-sentinel ack m --sentinel 127.0.0.1:5000 --config /etc/s.conf"},
		{advice.SelfManaged, "", Listener{Host: "/run/s.sock"}, "redis-sentinel ack m --socket /run/s.sock"},
		{advice.Init, "10.0.0.1:5000", Listener{Port: 5000}, "sudo gosentinel ack m --profile shop"},
		{advice.Chart, pod, Listener{Port: 26379}, "kubectl exec -it c-sentinel-0 -n prod -c sentinel -- gosentinel ack m"},
		{advice.Chart, "10.0.0.1:5000", Listener{Port: 5000}, "redis-sentinel ack m --sentinel 10.0.0.1:5000"},
	} {
		s := &Server{o: Options{Listener: tc.listener}, program: "redis-sentinel"}
		inv := s.invocation(&status.Vitals{Group: advice.Group{Name: "shop", Deployment: tc.deployment}, Announced: tc.announced})
		require.Equal(t, tc.want, inv.Prefix+inv.Program+" ack m"+inv.Options)
	}
}

// Rule: O-53a.
func TestCommandsPromptForThePassword(t *testing.T) {
	r := httptest.NewRequest(http.MethodGet, "/", nil)
	require.Empty(t, loginOptions(r))
	r.SetBasicAuth("on call", "secret")
	require.Equal(t, " --user 'on call' --askpass", loginOptions(r))
}

// Rule: O-53a.
func TestResponsesListTheirCommands(t *testing.T) {
	data, err := Marshal(map[string]any{"name": "a `b`", "epoch": uint64(1<<63 + 1), "options": map[string]string{"x": "`y`"},
		"reasons": []any{map[string]string{"text": "a `b` is held; run `SENTINEL ACK m`"}}})
	require.NoError(t, err)
	require.JSONEq(t, `{"epoch":9223372036854775809,"name":"a `+"`b`"+`","options":{"x":"`+"`y`"+`"},"reasons":[{"commands":[{"quoted":"`+
		"`SENTINEL ACK m`"+`","command":"SENTINEL ACK m"}],"text":"`+"a `b` is held; run `SENTINEL ACK m`"+`"}]}`, string(data))
	require.Contains(t, string(data), "9223372036854775809")
}
