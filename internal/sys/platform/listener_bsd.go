//go:build darwin || freebsd

package platform

import "errors"

// SuspendListener fails, because only Linux lets a socket stop listening and start again.
func SuspendListener(int) error { return errors.ErrUnsupported }

// ReservePort does nothing, because no listener is suspended.
func ReservePort(int) error { return nil }

// ResumeListener does nothing, because no listener is suspended.
func ResumeListener(int) error { return nil }
