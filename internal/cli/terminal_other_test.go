//go:build !linux

package cli

import (
	"os"
	"testing"
)

func terminalWithInput(t *testing.T, _ string) *os.File {
	t.Skip("uses Linux pseudo-terminals")
	return nil
}
