package dumptext

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/quorum"
	"gosentinel/replication"
)

func TestFormats(t *testing.T) {
	for _, tc := range []struct{ got, want string }{
		{Mono(quorum.DistantPast), "-"},
		{Mono(quorum.DistantFuture + time.Second), "+"},
		{Mono(-time.Second), "-1s"},
		{Addr(replication.Addr{Host: "db", IP: "10.0.0.1", Port: 6379}), `"db"(10.0.0.1):6379`},
		{Masked(conf.Secret{}), "-"},
		{Masked(conf.NewSecret("hidden")), "***"},
	} {
		require.Equal(t, tc.want, tc.got)
	}
}

func TestOptionsMaskSecrets(t *testing.T) {
	options := conf.DefaultOptions(2)
	require.Contains(t, Options(&options), ` auth-pass=""`)
	options.AuthPass = new(conf.NewSecret("hidden"))
	require.Contains(t, Options(&options), ` auth-pass="***"`)
}

func TestLinesAreIndented(t *testing.T) {
	var b strings.Builder
	w := NewWriter(&b)
	w.Line(0, "a")
	w.Line(2, "b=%d", 1)
	require.NoError(t, w.Flush())
	require.Equal(t, "a\n    b=1\n", b.String())
}
