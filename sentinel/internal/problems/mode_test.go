package problems

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestServerMode(t *testing.T) {
	for info, want := range map[string]string{
		"":                    "no redis_mode",
		"x_redis_mode:a\r\n":  "no redis_mode",
		"redis_mode:sentinel": "redis_mode:sentinel",
		"# Server\r\nredis_mode:sentinel\r\nos:Linux\r\n": "redis_mode:sentinel",
	} {
		require.Equal(t, want, ServerMode(info))
	}
}
