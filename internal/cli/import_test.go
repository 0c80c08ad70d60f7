package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/testbed"
)

func TestSourceCertificatesInUTF16(t *testing.T) {
	issued, err := testbed.Issue(t.TempDir(), testbed.CATemplate("source"), nil)
	require.NoError(t, err)
	key, err := os.ReadFile(issued.KeyFile)
	require.NoError(t, err)
	path := filepath.Join(t.TempDir(), "source.pem")
	encoded := "\xff\xfe" + strings.Join(strings.Split(issued.PEM+string(key), ""), "\x00") + "\x00"
	require.NoError(t, os.WriteFile(path, []byte(encoded), 0o600))

	command := importCommand{caFile: path, certFile: path}
	require.NoError(t, command.readSourceTLS())
	require.Equal(t, issued.Cert.Raw, command.source.ClientCertificate.Certificate[0])

	command.keyFile = path + ".missing"
	require.ErrorIs(t, command.readSourceTLS(), os.ErrNotExist)
}
