package redial

import (
	"context"
	"errors"
	"net"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: M-24.
func TestDialUsesTheLastAddressOnlyWithoutDNS(t *testing.T) {
	system := net.DefaultResolver
	t.Cleanup(func() { net.DefaultResolver = system })
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("DNS is down")
	}}
	listen := func() string {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		t.Cleanup(func() { listener.Close() })
		return listener.Addr().String()
	}
	var d Dialer
	reach := func(address string) string {
		conn, err := d.Dial(t.Context(), address, nil)
		require.NoError(t, err)
		defer conn.Close()
		return conn.RemoteAddr().String()
	}
	former, current := listen(), listen()
	_, port, _ := net.SplitHostPort(current)
	d.remember("localhost:"+port, former)
	require.Equal(t, current, reach("localhost:"+port))
	require.Equal(t, current, d.reached["localhost:"+port])

	_, err := d.Dial(t.Context(), "sentinel.invalid:"+port, nil)
	require.ErrorContains(t, err, "sentinel.invalid")
	d.remember("sentinel.invalid:"+port, current)
	require.Equal(t, current, reach("sentinel.invalid:"+port))
}
