package daemon

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/internal/daemon/web"
)

// Rule: O-53a.
func TestCommandListenerPrefersAReachableAddress(t *testing.T) {
	for want, set := range map[web.Listener]conf.Settings{
		{Port: 1}:                           {Port: 1, Bind: []string{"*", "-::*"}},
		{Port: 2}:                           {Port: 2, Bind: []string{"::1", "0.0.0.0"}},
		{Port: 3, Host: "10.0.0.1"}:         {Port: 3, Bind: []string{"127.0.0.1", "10.0.0.1"}},
		{Port: 4, Host: "127.0.0.1"}:        {Port: 4, Bind: []string{"127.0.0.1", "-::1"}, TLS: conf.TLS{Port: 9}},
		{Port: 5, TLSConfig: "/etc/s.conf"}: {TLS: conf.TLS{Port: 5}},
		{Host: "/run/s.sock"}:               {UnixSocket: "/run/s.sock"},
	} {
		require.Equal(t, want, commandListener(&conf.Config{File: "/etc/s.conf", Settings: set}))
	}
}
