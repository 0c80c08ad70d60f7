package tlsconf

import (
	"crypto/tls"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/base/rng"
	"gosentinel/internal/testkit/tier"
)

const mozillaIntermediate = "ECDHE-ECDSA-AES128-GCM-SHA256:ECDHE-RSA-AES128-GCM-SHA256:ECDHE-ECDSA-AES256-GCM-SHA384:ECDHE-RSA-AES256-GCM-SHA384:" +
	"ECDHE-ECDSA-CHACHA20-POLY1305:ECDHE-RSA-CHACHA20-POLY1305:DHE-RSA-AES128-GCM-SHA256:DHE-RSA-AES256-GCM-SHA384:DHE-RSA-CHACHA20-POLY1305"

// commonLists are from redis.conf, nginx, Apache, Debian, Python, Mozilla and cipherlist.eu.
var commonLists = []string{
	"DEFAULT", "HIGH", "ALL", "DEFAULT:!MEDIUM", "HIGH:!aNULL:!MD5", "HIGH:MEDIUM:!aNULL:!MD5:!RC4:!3DES", "DEFAULT@SECLEVEL=2", "DEFAULT:@SECLEVEL=3",
	"ALL:@SECLEVEL=4", "ALL:!ADH:!EXPORT56:RC4+RSA:+HIGH:+MEDIUM:+LOW:+SSLv2:+EXP", "ALL:!COMPLEMENTOFDEFAULT:!eNULL:@STRENGTH", "ECDHE+AESGCM",
	"EECDH+AESGCM:EDH+AESGCM:AES256+EECDH:AES256+EDH", "@SECLEVEL=2:ECDH+AESGCM:ECDH+CHACHA20:ECDH+AES:DHE+AES:!aNULL:!eNULL:!aDSS:!SHA1:!AESCCM",
	"EECDH+ECDSA+AESGCM EECDH+aRSA+AESGCM EECDH+ECDSA+SHA384 EECDH+aRSA+SHA256 !aNULL !PSK !SRP", "TLSv1.2+FIPS:kRSA+FIPS:!eNULL:!aNULL",
	"HIGH:-SHA:AES128-SHA", "HIGH:!SHA:AES128-SHA", "HIGH,!kRSA;!CBC", "HIGH:!SSLv3:!TLSv1", "HIGH:bogus:!bogus", "TLS_AES_128_GCM_SHA256:ECDHE+CHACHA20", mozillaIntermediate,
	mozillaIntermediate + ":ECDHE-ECDSA-AES128-SHA256:ECDHE-RSA-AES128-SHA:ECDHE-RSA-AES256-SHA384:DHE-RSA-AES128-SHA256:AES128-GCM-SHA256:AES256-SHA256:AES256-SHA:DES-CBC3-SHA",
}

// Rule: C-74, R-6: a list selects those of Go's suites that openssl(1) selects.
func TestCipherListsMatchOpenSSL(t *testing.T) {
	tier.Slow(t)
	if _, err := exec.LookPath("openssl"); err != nil {
		t.Skip("openssl is not installed")
	}
	var words []string
	for _, s := range suites {
		words = append(append(words, s.name), strings.Fields(s.aliases)...)
	}
	for _, group := range unavailable {
		words = append(words, strings.Fields(group.words)...)
	}
	slices.Sort(words)
	words = slices.DeleteFunc(slices.Compact(words), func(word string) bool { return word == "DEFAULT" }) // OpenSSL takes it only at the start
	lists := slices.Concat(commonLists, words)
	r := rng.New(1)
	keywords := strings.Fields("ALL HIGH ECDHE RSA aRSA ECDSA AES AES128 AES256 AESGCM CHACHA20 SHA SHA256 SHA384 TLSv1.2 DHE")
	for range 50 {
		list := ""
		for range 5 {
			list += []string{"", "", "", "!", "-", "+"}[r.IntN(6)] + keywords[r.IntN(len(keywords))]
			if r.IntN(3) == 0 {
				list += "+" + keywords[r.IntN(len(keywords))]
			}
			list += ":"
		}
		lists = append(lists, list)
	}
	for _, list := range lists {
		out, _ := exec.Command("openssl", "ciphers", "-s", "-tls1_2", "--", list).Output() // it fails if nothing is selected
		theirs := strings.Split(strings.TrimSpace(string(out)), ":")
		ours := parseCiphers(list).ids
		for _, s := range suites {
			require.Equal(t, slices.Contains(theirs, s.name), slices.Contains(ours, s.id), "%s in %q", s.name, list)
		}
	}
}

// Rule: C-74, R-6.
func TestCipherNames(t *testing.T) {
	for _, s := range suites {
		require.Equal(t, []uint16{s.id}, parseCiphers(s.name).ids)
		require.Equal(t, []uint16{s.id}, parseCiphers(tls.CipherSuiteName(s.id)).ids)
	}
	for _, list := range commonLists {
		m, err := Load(Settings{Ciphers: list})
		require.NoError(t, err, list)
		require.NotEmpty(t, m.Server("no").CipherSuites, list)
	}
}

// Rule: C-74, R-6: what Go cannot do is an error or a warning that names the cause.
func TestUnsupportedCiphers(t *testing.T) {
	for _, c := range []struct {
		set              Settings
		failure, warning string
	}{
		{set: Settings{Ciphers: "HIGH:!aNULL:!MD5:-3DES:+LOW:@STRENGTH", CipherSuites: strings.Join(suites13, ":")}},
		{set: Settings{Ciphers: "DHE-RSA-AES256-GCM-SHA384"}, failure: "no finite-field Diffie-Hellman"},
		{set: Settings{Ciphers: "EDH+AESGCM"}, failure: "no finite-field Diffie-Hellman"},
		{set: Settings{Ciphers: "ECDHE-ECDSA-AES128-CCM"}, failure: "no CCM"},
		{set: Settings{Ciphers: "ECDHE-RSA-AES256-SHA384"}, failure: "no AES-256-CBC suites with SHA-2"},
		{set: Settings{Ciphers: "TLS_AES_128_GCM_SHA256"}, failure: "belongs in tls-ciphersuites"},
		{set: Settings{Ciphers: "AES128-SHA:!AES"}, failure: "leaves no usable cipher"},
		{set: Settings{Ciphers: ":+:!:-@:@"}, failure: "leaves no usable cipher"},
		{set: Settings{Ciphers: "bogus", Protocols: "TLSv1.3"}, failure: "bogus (matches no known suite)"},
		{set: Settings{Ciphers: "DHE", Protocols: "TLSv1.3"}, warning: "no finite-field Diffie-Hellman"},
		{set: Settings{Ciphers: mozillaIntermediate}, warning: "DHE-RSA-CHACHA20-POLY1305 (Go has no finite-field"},
		{set: Settings{Ciphers: "HIGH:!sha1"}, warning: "!sha1 (matches no known suite)"},
		{set: Settings{Ciphers: "HIGH:@SECLEVEL=9"}, warning: "unknown command"},
		{set: Settings{Ciphers: "DEFAULT@SECLEVEL=2"}, warning: "Key sizes"},
		{set: Settings{CipherSuites: "TLS_AES_128_CCM_SHA256"}, failure: "no CCM suites"},
		{set: Settings{CipherSuites: "TLS_AES_256_GCM_SHA384"}, warning: "also offers TLS_AES_128_GCM_SHA256 and TLS_CHACHA20_POLY1305_SHA256"},
		{set: Settings{CipherSuites: "TLS_AES_128_CCM_SHA256:" + strings.Join(suites13, ":")}, warning: "ignoring TLS_AES_128_CCM_SHA256"},
	} {
		m, err := Load(c.set)
		if c.failure != "" {
			require.ErrorContains(t, err, c.failure)
			continue
		}
		require.NoError(t, err)
		require.Equal(t, c.warning == "", len(m.Warnings) == 0, "%+v: %q", c.set, m.Warnings)
		require.Contains(t, strings.Join(m.Warnings, "\n"), c.warning)
	}
}
