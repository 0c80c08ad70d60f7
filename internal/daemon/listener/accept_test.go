package listener

import (
	"net"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Commands that list, kill or delete clients see only fully initialized ones. A client that was listed
// before it had a user once crashed the process.
func TestClientsAreCompleteWhenListed(t *testing.T) {
	w := start(t)
	admin := w.dial()
	done := make(chan struct{})
	go func() {
		defer close(done)
		for range 3000 {
			conn, err := net.Dial("tcp", w.addr)
			if err != nil {
				t.Error(err)
				return
			}
			conn.Close()
		}
	}()
	for going := true; going; {
		select {
		case <-done:
			going = false
		default:
		}
		for line := range strings.Lines(admin.bulk("CLIENT LIST")) {
			require.Contains(t, line, " user=default ")
		}
	}
}
