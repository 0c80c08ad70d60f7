package hello

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
)

// Rule: G-92, G-97.
func TestFormsOfAPublishedHello(t *testing.T) {
	const wall = 9_000_000
	first := conf.NewSecret("first")
	signed := func(stamp int64) string { return Sign("plain", stamp, &first) }
	for _, tc := range []struct {
		name, mode string
		reader     Clock
		want       []string
	}{
		{"by default", "", Clock{}, []string{"plain"}},
		{"off", conf.AuthOff, Clock{}, []string{"plain"}},
		{"watch", conf.AuthWatch, Clock{}, []string{"plain", signed(wall)}},
		{"require", conf.AuthRequire, Clock{}, []string{signed(wall)}},
		{"a skewed reader", conf.AuthRequire, Clock{Stamp: 5, ReadAt: 59 * time.Second}, []string{signed(1005), signed(wall)}},
		{"an old reading", conf.AuthRequire, Clock{Stamp: 5, ReadAt: time.Second}, []string{signed(wall)}},
	} {
		auth := Auth{&conf.State{HelloAuth: tc.mode, HelloSecrets: []conf.Secret{first, conf.NewSecret("second")}}}
		h := Outgoing{Publish: "PUB", Plain: "plain", ReaderClock: tc.reader, MaxClockAge: 6 * time.Second}
		var want [][]string
		for _, payload := range tc.want {
			want = append(want, []string{"PUB", "__sentinel__:hello", payload})
		}
		require.Equal(t, want, auth.Commands(h, &Stamps{}, time.Minute, wall), tc.name)
	}
}

func TestSourceOfSecrets(t *testing.T) {
	inline, inFile := []conf.Secret{conf.NewSecret("inline")}, []conf.Secret{conf.NewSecret("file")}
	for _, tc := range []struct {
		setting      string
		want         []conf.Secret
		usesPassword bool
	}{
		{conf.RequirePassFile, inline, false},
		{conf.HelloSecretFile, inFile, false},
		{conf.HelloPasswordFile, inFile, true},
	} {
		auth := Auth{&conf.State{HelloSecrets: inline, SecretFiles: conf.SecretFiles{{Setting: tc.setting, Values: inFile}}}}
		require.Equal(t, tc.want, auth.Secrets(), tc.setting)
		require.Equal(t, tc.usesPassword, auth.UsesPassword(), tc.setting)
	}
}

func TestOnlyOwnSignaturesAreReplaced(t *testing.T) {
	const plain = "1,2,3,4,5,6,7,8"
	sign := func(secret string) string { return Sign(plain, 9, new(conf.NewSecret(secret))) }
	auth := Auth{&conf.State{HelloSecrets: []conf.Secret{conf.NewSecret("new"), conf.NewSecret("old")}}}
	for payload, want := range map[string]string{plain: plain, sign("old"): sign("OLD"), sign("other"): sign("other")} {
		require.Equal(t, want, auth.Resign(payload, strings.ToUpper))
	}
}
