//go:build !linux

package proxyd

import "os"

// listenOnAbsentAddress fails as any listener does, because only Linux has IP_FREEBIND.
func listenOnAbsentAddress(addr string) (*os.File, error) { return Listen(addr, 0) }
