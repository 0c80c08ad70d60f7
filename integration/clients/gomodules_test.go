package clients

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/testbed"
)

// within runs a client in this process until the test ends, with a log like
// that of a program, whose path it returns. stop ends it earlier.
func within(t *testing.T, bed *testbed.Bed, name string, run func(ctx context.Context, say func(string))) (path string, stop func()) {
	t.Helper()
	path = filepath.Join(bed.Dir, name+".log")
	log, err := os.Create(path)
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() { run(ctx, func(line string) { fmt.Fprintln(log, line) }) })
	t.Cleanup(func() {
		cancel()
		wg.Wait()
		require.NoError(t, log.Close())
	})
	return path, cancel
}

// write calls add with 1, 2, 3..., each as often as it takes, and says what
// comes of it, until ctx ends.
func write(ctx context.Context, add func(ctx context.Context, n int) error, say func(string)) {
	pace := time.NewTicker(10 * time.Millisecond)
	defer pace.Stop()
	for n := 1; ; {
		each, cancel := context.WithTimeout(ctx, time.Second)
		err := add(each, n)
		cancel()
		if err == nil {
			say(fmt.Sprint("ok ", n))
			n++
		} else {
			say(fmt.Sprint("error: ", err))
		}
		select {
		case <-ctx.Done():
			return
		case <-pace.C:
		}
	}
}
