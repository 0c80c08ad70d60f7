package resp

import "bytes"

// maxHead is how many bytes the line of a length can have: a type, a sign, digits and
// the line end.
const maxHead = 24

// Stream finds where values end that are passed on as they come, and keeps none of
// their bytes but the beginning of a line. It follows replies and multibulk requests.
// The zero Stream is before a value.
type Stream struct {
	left   int64 // values that are to begin still, of all collections together
	skip   int64 // bytes of the string at hand that are to come still, its line end too
	within bool
	head   [maxHead]byte // of a line that has not ended yet
	n      int           // bytes of it, all of them
}

// Within reports whether a value has begun and not ended.
func (s *Stream) Within() bool { return s.within }

// Next passes over the value at hand: n bytes of b belong to it, and it ends there if
// whole. ErrMalformed is final.
func (s *Stream) Next(b []byte) (n int, whole bool, err error) {
	if !s.within {
		s.within, s.left = true, 1
	}
	for {
		if s.skip > 0 {
			step := min(s.skip, int64(len(b)-n))
			n += int(step)
			if s.skip -= step; s.skip > 0 {
				return n, false, nil
			}
		}
		if s.left == 0 {
			s.within = false
			return n, true, nil
		}
		end := bytes.IndexByte(b[n:], '\n')
		if end < 0 {
			s.keep(b[n:])
			return len(b), false, nil
		}
		line := b[n : n+end+1]
		if s.n > 0 {
			s.keep(line)
			line = s.head[:min(s.n, maxHead)]
		}
		if !s.value(line, max(s.n, len(line))) {
			return n, false, ErrMalformed
		}
		n += end + 1
		s.n = 0
	}
}

// keep notes the beginning of a line: what is longer has no length that matters.
func (s *Stream) keep(b []byte) {
	if s.n < maxHead {
		copy(s.head[s.n:], b)
	}
	s.n += len(b)
}

// value reads the first line of a value, that is so long.
func (s *Stream) value(line []byte, length int) bool {
	s.left--
	kind := line[0]
	switch kind {
	case '+', '-', ':', ',', '#', '(', '_':
		return true
	case '$', '!', '=', '*', '~', '>', '%', '|':
	default:
		return false
	}
	if length > maxHead || length < 3 {
		return false
	}
	size, ok := ParseInt(line[1 : length-2])
	switch {
	case !ok || size < -1 || size > MaxMultibulk:
		return false
	case size == -1:
		return true
	}
	switch kind {
	case '$', '!', '=':
		s.skip = size + 2
	case '%':
		s.left += 2 * size
	case '|':
		s.left += 2*size + 1 // the value that the attribute talks about
	default:
		s.left += size
	}
	return true
}
