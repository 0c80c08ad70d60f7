package listener

import "gosentinel/internal/wire/resp"

// Sizes in bytes.
const (
	readSize   = 16 << 10 // what one read takes at most, but for long requests
	firstRead  = 4 << 10  // what the first read takes, before anybody is known
	bigRequest = 32 << 10 // longer ones take the room along that was made for them
)

// input is what a client has sent and nobody has taken yet. It belongs to the
// connection's goroutine.
type input struct {
	buf    []byte // buf[start:] is not framed yet
	start  int
	framer resp.Framer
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
	}
	return args, err
}

// unread is what next has not taken.
func (in *input) unread() []byte { return in.buf[in.start:] }

// room is where more input can be read to. It moves what is not framed yet to
// the front and grows the buffer by what is there, never by what was announced.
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
		if cap(in.buf)-len(in.buf) < cap(in.buf)/2 {
			in.buf = append(make([]byte, 0, max(2*cap(in.buf), readSize)), in.buf...)
		}
	}
	in.start = 0
	return in.buf[len(in.buf):cap(in.buf)]
}

// add takes n bytes that were read to room.
func (in *input) add(n int) { in.buf = in.buf[:len(in.buf)+n] }

// cost is the memory that it takes, in bytes. What has been announced costs
// nothing, but each argument that is there costs more than its bytes.
func (in *input) cost() int { return in.framer.Cost(in.buf) }
