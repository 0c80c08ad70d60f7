package resp

import (
	"math"
	"strconv"
	"strings"

	"github.com/tidwall/redcon"
)

// Append appends v to dst in the form of protocol version proto (2 or 3;
// anything but 3 is 2) and returns the longer slice. A None adds nothing.
//
// Rule: K-0, the table of logical types; doubles in their shortest form.
func Append(dst []byte, proto int, v Value) []byte { return appendValue(dst, proto, &v) }

func appendValue(dst []byte, proto int, v *Value) []byte {
	three := proto == 3
	switch v.Kind {
	case None:
		return dst
	case Null:
		if three {
			return append(dst, "_\r\n"...)
		}
		return redcon.AppendNull(dst)
	case NullArray:
		if three {
			return append(dst, "_\r\n"...)
		}
		return redcon.AppendArray(dst, -1)
	case Simple:
		return redcon.AppendString(dst, beforeNUL(v.Str))
	case Error:
		return redcon.AppendError(dst, beforeNUL(v.Str))
	case Integer:
		return redcon.AppendInt(dst, v.Int)
	case Bulk:
		return redcon.AppendBulkString(dst, v.Str)
	case Double:
		return appendDouble(dst, three, v.Float)
	case Verbatim:
		if !three {
			return redcon.AppendBulkString(dst, v.Str)
		}
		dst = AppendHeader(dst, '=', int64(len(v.Str)+4))
		dst = append(dst, "txt:"...)
		dst = append(dst, v.Str...)
		return append(dst, "\r\n"...)
	case Fields:
		if three {
			dst = AppendHeader(dst, '%', v.Int/2)
		} else {
			dst = redcon.AppendArray(dst, int(v.Int))
		}
		return append(dst, v.Str...)
	}
	return appendElems(dst, proto, v)
}

// appendElems appends the kinds that hold other values.
func appendElems(dst []byte, proto int, v *Value) []byte {
	dst = AppendOpening(dst, proto, v.Kind, len(v.Elems))
	for i := range v.Elems {
		if e := &v.Elems[i]; e.Kind == Bulk { // nearly all are
			dst = redcon.AppendBulkString(dst, e.Str)
		} else {
			dst = appendValue(dst, proto, e)
		}
	}
	return dst
}

// AppendOpening appends what stands before the n elements of an Array, a Map
// (keys and values counted), a Set or a Push.
func AppendOpening(dst []byte, proto int, kind Kind, n int) []byte {
	sign := byte('*')
	if proto == 3 {
		switch kind {
		case Map:
			sign, n = '%', n/2
		case Set:
			sign = '~'
		case Push:
			sign = '>'
		}
	}
	return AppendHeader(dst, sign, int64(n))
}

// AppendHeader appends a type byte and a number as one line. It serves the RESP3 types,
// which redcon lacks, and bulk strings whose content is written separately.
func AppendHeader(dst []byte, kind byte, n int64) []byte {
	// A header differs from an integer only in its first byte.
	start := len(dst)
	dst = redcon.AppendInt(dst, n)
	dst[start] = kind
	return dst
}

// AppendBulk appends s as a bulk string.
func AppendBulk[T string | []byte](dst []byte, s T) []byte {
	// The conversion does not copy a string, because redcon neither changes nor retains it.
	return redcon.AppendBulk(dst, []byte(s))
}

// AppendCommand appends a request in multibulk form. Without args it appends
// nothing.
func AppendCommand(dst []byte, args ...string) []byte {
	if len(args) == 0 {
		return dst
	}
	dst = redcon.AppendArray(dst, len(args))
	for _, a := range args {
		dst = redcon.AppendBulkString(dst, a)
	}
	return dst
}

// beforeNUL truncates s at its first NUL, as Redis does when it formats an error from C
// strings. redcon replaces CR and LF with spaces as Redis does, but keeps a NUL.
func beforeNUL(s string) string {
	s, _, _ = strings.Cut(s, "\x00")
	return s
}

func appendDouble(dst []byte, three bool, f float64) []byte {
	var room [32]byte
	var text []byte
	switch {
	case math.IsInf(f, 1):
		text = append(room[:0], "inf"...)
	case math.IsInf(f, -1):
		text = append(room[:0], "-inf"...)
	case math.IsNaN(f):
		text = append(room[:0], "nan"...)
	case f == 0 || (math.Abs(f) >= 1e-5 && math.Abs(f) < 1e17):
		text = strconv.AppendFloat(room[:0], f, 'f', -1, 64)
	default:
		text = strconv.AppendFloat(room[:0], f, 'e', -1, 64)
	}
	if !three {
		return redcon.AppendBulk(dst, text)
	}
	dst = append(dst, ',')
	dst = append(dst, text...)
	return append(dst, '\r', '\n')
}
