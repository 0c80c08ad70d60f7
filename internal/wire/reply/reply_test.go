package reply

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
)

func TestFields(t *testing.T) {
	f := FieldsOf(resp.List(resp.Str("ip"), resp.Str("::1"), resp.Str("port"), resp.Str("6379"), resp.Str("flags"), resp.Str("slave,s_down"), resp.Str("odd")))
	require.Equal(t, Fields{"ip": "::1", "port": "6379", "flags": "slave,s_down"}, f)
	require.Equal(t, "[::1]:6379", f.Address())
	require.True(t, f.Has("slave"))
	require.False(t, f.Has("down"))
	require.True(t, f.Down())

	f = InfoFields("# Server\r\nos:Linux: x\r\nuptime_in_seconds:3\r\n\r\n")
	require.Equal(t, Fields{"os": "Linux: x", "uptime_in_seconds": "3"}, f)
	require.Equal(t, 3*time.Millisecond, f.Millis("uptime_in_seconds"))
	_, known := f.Int("os")
	require.False(t, known)
	require.Zero(t, f.Number("none"))
}
