package sentinel

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
)

// Rule: B-440, B-442, B-443.
func TestMaintenanceAcknowledgements(t *testing.T) {
	status := func(remaining string) resp.Value { return resp.List(resp.Str("remaining-ms"), resp.Str(remaining)) }
	for _, tc := range []struct {
		name   string
		word   []string
		answer resp.Value
		want   string
	}{
		{"same state", []string{"ON", "60"}, status("59990"), "reply +OK"},
		{"master not monitored", []string{"ON", "60"}, resp.Err(textNoMaster), "it replied: " + textNoMaster},
		{"newer OFF", []string{"ON", "60"}, status("0"), "newer maintenance setting"},
		{"newer and shorter", []string{"ON", "60"}, status("10000"), "newer maintenance setting"},
		{"no status", []string{"ON", "60"}, resp.OK, "not a maintenance status"},
		{"OFF", []string{"OFF"}, status("0"), "reply +OK"},
		{"newer ON", []string{"OFF"}, status("10000"), "newer MAINTENANCE ON"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			w, ports := met(t, true), []int{26379, 26380}
			for k, port := range ports {
				w.tellID(port, resp.Str(peerID(k)))
				w.reply(port, "INFO", resp.Str("gosentinel_version:0.1.0\r\n"))
			}
			w.take(w.do(append([]string{"SENTINEL", "MAINTENANCE", "mm"}, tc.word...)...))
			var effects []Effect
			for _, port := range ports {
				sent := w.sent[w.to(port, false)]
				effects = w.step(Answer{Tag: sent[len(sent)-1].Tag, Value: tc.answer})
			}
			lines := told(effects)
			require.Contains(t, lines[len(lines)-1], tc.want)

			on := tc.word[0] == "ON"
			effective := on && strings.HasSuffix(tc.want, "+OK")
			_, fields := pairs(t, w.ask("SENTINEL", "MAINTENANCE", "mm"))
			require.Equal(t, map[bool]string{true: "yes", false: "no"}[effective], fields["effective"])
			require.Equal(t, on && !effective, w.c.overview(w.c.masters[0]).MaintenanceIneffective)
		})
	}
}

// Rule: G-84.
func TestMasterNamedLocalIsNoMarker(t *testing.T) {
	require.False(t, isLocal(request(1, "SENTINEL", "ACK", "local")))
	require.True(t, isLocal(request(1, "SENTINEL", "ACK", "local", "LOCAL")))
}
