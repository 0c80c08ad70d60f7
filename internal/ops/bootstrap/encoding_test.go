package bootstrap

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// A rotation appends to a password file, which must not mix two encodings.
func TestPasswordFileInUTF16(t *testing.T) {
	root := create(t, testGroup)
	require.NoError(t, os.WriteFile(filepath.Join(root, "private/app.pass"), []byte("\xff\xfep\x00w\x00\r\x00\n\x00"), 0o600))
	d := derive(t, root)
	defer d.Close()
	require.Equal(t, "pw\n", string(d.PasswordFiles()["app.pass"]))
}

func TestFileWithTwoEncodingsIsRejected(t *testing.T) {
	for _, file := range []string{"server.conf", "server.env", "private/app.pass"} {
		root := create(t, testGroup)
		require.NoError(t, os.WriteFile(filepath.Join(root, file), []byte("\xff\xfe#\x00\n\x00hz 10\n"), 0o600))
		_, err := Open(root)
		require.ErrorContains(t, err, "save it as UTF-8", file)
	}
}
