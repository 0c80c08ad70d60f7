package listener

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/external"
)

// Rule: K-2.29.
func TestTranslatedUserOnTheMainPort(t *testing.T) {
	w := start(t, func(o *Options) {
		o.TranslatedUser = "default"
		o.External = external.Map{"10.0.0.1:6379": "proxy:6379", "10.0.0.2:6379": "proxy:6379"}
	})
	w.loop.do(func() { w.s.Show("mm", "10.0.0.1", 6379, false) })
	master := func(u *user) string { return u.reply("SENTINEL GET-MASTER-ADDR-BY-NAME mm").Elems[0].Str }

	application, peer, cli, proxy := w.dial(), w.dial(), w.dial(), w.dial()
	application.ask("ACL SETUSER peer on >secret &* +@all", "+OK\r\n") // administrative commands still work
	application.ask("CLIENT SETNAME shop", "+OK\r\n")
	peer.ask("AUTH peer secret", "+OK\r\n")
	cli.ask("CLIENT SETNAME gosentinel-cli", "+OK\r\n")
	proxy.reply("HELLO 2 SETNAME gosentinel-proxy,listen=:6379")

	hosts := map[*user]string{application: "proxy", peer: "10.0.0.1", cli: "10.0.0.1", proxy: "10.0.0.1"}
	for u, host := range hosts {
		require.Equal(t, host, master(u))
		u.reply("SUBSCRIBE +switch-master")
	}
	w.loop.do(func() { w.s.Publish("+switch-master", "mm 10.0.0.2 6379 10.0.0.1 6379") })
	for u, host := range hosts {
		require.Regexp(t, " "+host+" 6379$", u.read().Elems[2].Str)
	}
}
