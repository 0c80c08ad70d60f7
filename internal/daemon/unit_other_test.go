//go:build !linux

package daemon

import "errors"

// filterCalls fails, because only Linux has seccomp.
func filterCalls() error { return errors.ErrUnsupported }
