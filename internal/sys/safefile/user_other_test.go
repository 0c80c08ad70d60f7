//go:build !linux

package safefile

import "errors"

// setFileUser fails, because only Linux has setfsuid.
func setFileUser(int) error { return errors.ErrUnsupported }
