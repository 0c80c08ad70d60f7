package conf

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Sentinels of different releases must derive the same secret. The expected value is from Python's hashlib.
//
// Rule: G-102.
func TestHelloSecretsAreDerivedFromAnyPassword(t *testing.T) {
	secrets, err := ParseSecrets(HelloPasswordFile, []byte("a b\r\nnext\n"))
	require.NoError(t, err)
	require.Len(t, secrets, 2)
	require.Equal(t, "cc1783376bbd8feccdbf3ddecdc6eadf3721786289b40de32f981fcfdf19db29", secrets[0].Reveal())
}
