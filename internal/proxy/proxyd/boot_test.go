package proxyd

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: O-94.
func TestStartWaitsForFilesOnlyAsAService(t *testing.T) {
	for _, option := range []string{"--master-pass-file", "--tls-ca-cert-file"} {
		for env, waits := range map[string]bool{"NOTIFY_SOCKET=@s MAINPID=": true, "NOTIFY_SOCKET= MAINPID=": false, "NOTIFY_SOCKET=@s MAINPID=7": false} {
			t.Run(option+" "+env, func(t *testing.T) {
				for variable := range strings.FieldsSeq(env) {
					name, value, _ := strings.Cut(variable, "=")
					t.Setenv(name, value)
				}
				path := filepath.Join(t.TempDir(), "late")
				args := []string{"--listen", "127.0.0.1:6380", "--master", "m", "--sentinel", "127.0.0.1:26379", "--tls-master", "yes", option, path}
				synctest.Test(t, func(t *testing.T) {
					var log strings.Builder
					began := time.Now()
					defer time.AfterFunc(time.Minute, func() { require.NoError(t, os.WriteFile(path, []byte("secret"), 0o600)) }).Stop()
					_, err := ParseAtStart(context.Background(), args, slog.New(slog.NewTextHandler(&log, nil)))
					require.Equal(t, waits, time.Since(began) >= time.Minute)
					if waits {
						require.NoError(t, err)
						require.Equal(t, 1, strings.Count(log.String(), path))
					}
				})
			})
		}
	}
}
