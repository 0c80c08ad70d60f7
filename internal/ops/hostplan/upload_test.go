package hostplan

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: M-46.
func TestUploadDestination(t *testing.T) {
	for text, want := range map[string]string{
		"KEEP=7\n# UPLOAD_TO=:s3:a": "", "UPLOAD_TO=:s3:a\nUPLOAD_TO=": "", "UPLOAD_TO = \":s3:a/b c\"\r\n": ":s3:a/b c", "UPLOAD_TO=store:": "store:",
	} {
		got, err := UploadDestination([]byte(text))
		require.NoError(t, err, text)
		require.Equal(t, want, got, text)
	}
	for _, value := range []string{"bucket", "/tmp/a:b", "s3://bucket", "--dry-run:", ":s3,secret_access_key=hunter2:bucket"} {
		_, err := UploadDestination([]byte("UPLOAD_TO=" + value))
		require.ErrorContains(t, err, "UPLOAD_TO must be", value)
		require.NotContains(t, err.Error(), "hunter2")
	}
}
