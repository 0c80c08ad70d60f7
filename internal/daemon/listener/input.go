package listener

import (
	"unsafe"

	"gosentinel/internal/wire/resp"
)

// Sizes in bytes.
const (
	readSize   = 16 << 10 // what one read takes at most, but for long requests
	firstRead  = 4 << 10  // what the first read takes, before anybody is known
	bigRequest = 32 << 10 // longer ones take the room along that was made for them
	maxRead    = 64 << 10 // of a long request; the limit is checked between reads, and short arguments cost seven times their size
)

// announcedRatio is how much larger than the bytes received the buffer can become in one step.
// A header alone then reserves nothing, and the buffers that a long argument outgrows add up
// to at most an eighth of it.
const announcedRatio = 32

// input is what a client has sent and the server has not yet consumed. It belongs to the connection's
// goroutine.
type input struct {
	buf    []byte // buf[start:] is not framed yet
	start  int
	framer resp.Framer
	limit  int64 // bytes of one request
}

// next takes the next request; it is valid until next or room is called. The
// errors are those of Framer.Next.
func (in *input) next(authenticated bool) (args [][]byte, err error) {
	in.framer.Authenticated = authenticated
	args, n, err := in.framer.Next(in.buf[in.start:])
	in.start += n
	if n > bigRequest {
		rest := in.buf[in.start:]
		in.buf, in.start = append(make([]byte, 0, max(readSize, len(rest))), rest...), 0 // args keeps the old one
		in.framer = resp.Framer{MaxBulk: in.framer.MaxBulk}                              // or an idle connection would keep it too
	}
	return args, err
}

// argString returns an argument as a string. It does not copy a long one, because next has
// given up the buffer of that request, and nothing writes to it again.
func argString(arg []byte) string {
	if len(arg) > bigRequest {
		return unsafe.String(&arg[0], len(arg))
	}
	return string(arg)
}

// unread is what next has not taken.
func (in *input) unread() []byte { return in.buf[in.start:] }

// room is where more input can be read to. It moves what is not framed yet to
// the front, and grows the buffer if that is full.
func (in *input) room() []byte {
	rest := len(in.buf) - in.start
	switch {
	case rest == 0 && (cap(in.buf) > 2*readSize || cap(in.buf) == 0):
		in.buf = make([]byte, 0, firstRead)
	case rest == 0:
		if cap(in.buf) < readSize && len(in.buf) == cap(in.buf) {
			in.buf = make([]byte, 0, readSize)
		}
		in.buf = in.buf[:0]
	case in.start > 0:
		in.buf = in.buf[:copy(in.buf, in.buf[in.start:])]
		fallthrough
	default:
		if len(in.buf) == cap(in.buf) {
			in.grow()
		}
	}
	in.start = 0
	return in.buf[len(in.buf):min(cap(in.buf), len(in.buf)+maxRead)]
}

// grow doubles the buffer, or makes room for all of the argument that is being read.
func (in *input) grow() {
	size := max(2*len(in.buf), readSize)
	needs := in.framer.Needs()
	if needs > size && needs/announcedRatio <= len(in.buf) {
		size = needs + readSize // short arguments can follow
	}
	in.buf = append(make([]byte, 0, size), in.buf...)
}

// add takes n bytes that were read to room.
func (in *input) add(n int) { in.buf = in.buf[:len(in.buf)+n] }

// isOverLimit reports whether the input takes more memory than the limit, or will once the
// announced argument has arrived. Each argument that has arrived costs more than its bytes.
func (in *input) isOverLimit() bool {
	return int64(max(in.framer.Cost(in.unread()), in.framer.Needs())) > in.limit
}
