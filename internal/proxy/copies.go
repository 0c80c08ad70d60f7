package proxy

import "gosentinel/internal/proxy/sockets"

const (
	noCopy     = -1
	keptCopies = 1 << 10 // bytes that stay for the next use
)

// copies are the requests without an answer, one behind the other: they can be sent again
// to another master. The zero copies has none.
type copies struct {
	buf  []byte
	done int // bytes that are needed no more
}

// rest is all of them, valid until the next add.
func (c *copies) rest() []byte { return c.buf[c.done:] }

// add keeps a request and tells its size; noCopy if there is no room for it.
func (c *copies) add(raw []byte) int {
	if len(c.rest())+len(raw) > sockets.BufferSize {
		return noCopy
	}
	if c.done > 0 && len(c.buf)+len(raw) > cap(c.buf) {
		c.buf, c.done = c.buf[:copy(c.buf, c.rest())], 0
	}
	c.buf = append(c.buf, raw...)
	return len(raw)
}

// drop forgets the first n bytes.
func (c *copies) drop(n int) { c.done += n }

// clear forgets all of them.
func (c *copies) clear() {
	c.buf, c.done = c.buf[:0], 0
	if cap(c.buf) > keptCopies {
		c.buf = nil
	}
}
