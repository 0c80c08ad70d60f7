package proxyd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"syscall"
)

// listenOnAbsentAddress listens on an IP address that the host does not have yet. Retries would refuse
// the first clients, such as the containers that Docker starts right after it has created its bridge.
func listenOnAbsentAddress(addr string) (*os.File, error) {
	config := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) error {
		var optionErr error
		err := raw.Control(func(fd uintptr) {
			optionErr = syscall.SetsockoptInt(int(fd), syscall.SOL_IP, syscall.IP_FREEBIND, 1) // it also applies to IPv6
		})
		return errors.Join(err, optionErr)
	}}
	ln, err := config.Listen(context.Background(), "tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("listen: %w", err)
	}
	defer ln.Close()
	return ln.(*net.TCPListener).File()
}
