package testbed

import (
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func connectToUnresponsiveServer() (*Client, error) {
	conn, _ := net.Pipe()
	return NewClient(conn), nil
}

func TestWriterDoesNotRepeatAFailedBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var firsts []int
		write := func(_ *Client, first int) (int, error) {
			firsts = append(firsts, first)
			return 1, io.EOF
		}
		w := StartWriter(WriterOptions{Connect: connectToUnresponsiveServer, Write: write, Batch: 3, Pace: time.Second})
		time.Sleep(1500 * time.Millisecond)
		w.Stop()
		require.Equal(t, []int{0, 3}, firsts)
		require.Len(t, w.Acknowledged(), 2)
		require.Len(t, w.Failures(), 4)
	})
}

func TestAbortInterruptsAWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := StartWriter(WriterOptions{Connect: connectToUnresponsiveServer})
		synctest.Wait()
		w.Abort()
		require.Len(t, w.Attempts(), 1)
		require.ErrorIs(t, w.Attempts()[0].Err, io.ErrClosedPipe)
	})
}
