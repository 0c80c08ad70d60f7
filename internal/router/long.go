package router

import (
	"slices"
	"time"

	"gosentinel/internal/resp"
)

const (
	excessMost = 4 * wholeMost // bytes
	excessTime = time.Minute
)

// excess is what is still to come of a request that is too long. It is read and forgotten: who is closed while he
// sends does not get to read why.
type excess struct {
	rest  resp.Stream
	left  int // bytes that may come
	until time.Duration
}

// more takes a piece of a request that is longer than a buffer. It is needed as a whole: a node that has lost the
// slot refuses it, and it is sent again.
//
// Rule: P-92.
func (s *session) more(in []byte) bool {
	if s.excess != nil {
		return s.drop(in)
	}
	s.part = append(s.part, in...)
	s.sock.Use(len(in))
	args, n, err := s.long.Next(s.part)
	switch {
	case err == resp.ErrShort && len(s.part) <= wholeMost:
		if s.sock.More {
			s.r.Reschedule(s)
		}
		return false
	case err == resp.ErrShort:
		s.excess = &excess{left: excessMost, until: s.r.now + excessTime}
		_, _, _ = s.excess.rest.Next(s.part) // it has not ended, and what is wrong shows again
		s.long, s.part = &resp.Framer{}, nil
		return true
	case err != nil:
		s.wrong(err)
		return false
	}
	raw := s.part[:n:n]
	if rest := s.part[n:]; len(rest) > 0 {
		s.sock.Put(slices.Clone(rest))
	}
	s.long, s.part = nil, nil
	s.serve(args, raw)
	return true
}

// drop passes over a piece of a request that is too long, and tells so behind it.
//
// Rule: P-92.
func (s *session) drop(in []byte) bool {
	x := s.excess
	n, whole, err := x.rest.Next(in)
	s.sock.Use(n)
	x.left -= n
	if !whole && err == nil && x.left > 0 && s.r.now < x.until {
		return true
	}
	s.long, s.excess = nil, nil
	if s.transaction != nil {
		s.transaction.spoiled, s.transaction.text = true, nil
	}
	s.answer("-ERR gosentinel: request exceeds the proxy's 64 MB limit in cluster mode\r\n")
	s.ending = !whole
	return whole
}
