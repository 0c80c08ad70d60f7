//go:build !linux || poll

package listener

import "io"

// hangupWatcher is always nil, because poll(2) cannot watch for disconnects alone.
// Each client detects its disconnect with an extra read instead.
type hangupWatcher = io.Closer

func (s *Server) watchHangups() {}

func (s *Server) watch(*client) {}
