package tlsconf

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"
)

// openssl(1) encrypted the keys with the password "secret".
//
// Rule: R-6, C-73.
func TestEncryptedKeys(t *testing.T) {
	open := func(name, password string) error {
		_, err := Load(Settings{Server: KeyPair{"testdata/certs/plain.pem", "testdata/keys/" + name + ".pem", password}})
		return err
	}
	for _, name := range []string{"pkcs8-aes256-sha256", "pkcs8-aes192-sha512", "pkcs8-aes128-sha1", "pkcs8-des3", "legacy-aes128"} {
		require.NoError(t, open(name, "secret"), name)
		for _, wrong := range []string{"", "Secret"} {
			require.ErrorContains(t, open(name, wrong), "wrong or missing password", name)
		}
	}
	for name, cause := range map[string]string{
		"pkcs8-scrypt": "scrypt", "pkcs8-pbe-sha1-3des": "PKCS #12 with SHA-1 and 3DES",
		"pkcs8-camellia": "the cipher OID 1.2.392.200011.61.1.1.1.2", "legacy-camellia": "CAMELLIA-128-CBC",
	} {
		require.ErrorContains(t, open(name, "secret"), "unsupported encryption of the key ("+cause+"); re-encrypt it")
	}
}

// A damaged encrypted key never causes a panic, and a truncated one is an error.
func TestBrokenEncryptedKeys(t *testing.T) {
	blocks, _, err := readPEM("testdata/keys/pkcs8-aes256-sha256.pem")
	require.NoError(t, err)
	for i := range blocks[0].Bytes {
		for _, flip := range []byte{1, 0x80} {
			der := bytes.Clone(blocks[0].Bytes)
			der[i] ^= flip
			if bytes.Contains(der, []byte{2, 2, 8, 0}) { // the iteration count is unchanged, so this is fast
				_, _ = decryptPKCS8(der, "secret")
			}
		}
		_, err := decryptPKCS8(blocks[0].Bytes[:i], "secret")
		require.Error(t, err)
	}
}
