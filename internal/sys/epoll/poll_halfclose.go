//go:build freebsd || (linux && poll)

package epoll

import "golang.org/x/sys/unix"

// pollHalfClose reports that the peer has closed its side, even behind unread input.
const pollHalfClose = unix.POLLRDHUP
