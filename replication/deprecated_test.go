package replication

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOwnIsTheGosentinelVersion(t *testing.T) {
	in := ParseInfo([]byte("# Server\r\nredis_version:7.2.4\r\ngosentinel_version:0.1.0\r\n"))
	require.Equal(t, "0.1.0", in.Own)
	in.Read("# Server\r\nredis_version:7.2.4\r\ngcc_version:12.2.0\r\n")
	require.Empty(t, in.Own)
}
