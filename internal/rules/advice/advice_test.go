package advice

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: O-142.
func TestStepsOfOtherDeployments(t *testing.T) {
	const host = "10.0.0.2"
	own, generated := Group{Name: "mm", Deployment: SelfManaged}, Group{Name: "shop", IsCluster: true, Deployment: SupervisedAt(host)}
	for _, tc := range []struct{ got, want string }{
		{generated.ReadLog("shop/s1", host), "`sudo journalctl -eu gosentinel-server@shop.s1` on host 10.0.0.2$"},
		{generated.ProxyLog(host), "`sudo journalctl -eu gosentinel@shop` on host 10.0.0.2$"},
		{generated.RestartProxy(host), "on host 10.0.0.2 with `sudo systemctl restart gosentinel@shop`$"},
		{generated.RestartProxy(""), "^[^`]*restart that Sentinel"},
		{generated.FreeSpace(host, "/data"), "^On host 10.0.0.2, .* /data$"},
		{generated.RaiseMemory(), "server.conf .*`gosentinel apply shop`$"},
		{generated.HowToChange(), "`gosentinel apply shop`$"},
		{generated.Renew(), "`gosentinel init shop --renew` and `gosentinel apply shop`$"},
		{own.ReadLog("mm", host), "^[^`]* on host 10.0.0.2$"},
		{own.RestartProxy(host), "^[^`]*restart that Sentinel"},
		{own.RaiseMemory(), "^[^`]* on every server$"},
		{own.HowToChange(), "^$"},
		{own.Renew(), "^Replace the certificate[^`]*$"},
	} {
		require.Regexp(t, tc.want, tc.got)
	}
}

// Rule: O-130.
func TestShellGetsEachWordOfACommand(t *testing.T) {
	for _, name := range []string{"prod/cache", "a`id`b", "it's $HOME", "line\tbreak"} {
		command := strings.Trim(Command("printf", "%s", name), "`")
		require.NotContains(t, command, "`", "it would end the command in a text")
		out, err := exec.Command("sh", "-c", command).Output()
		require.NoError(t, err)
		require.Equal(t, name, string(out))
	}
}
