package datafile

import (
	"io"
	"slices"
)

// Header is what any server's snapshot says before its first key. Old formats say nothing.
type Header struct {
	// Numbers has the numericFields that the file has.
	Numbers map[string]int64
	// Bytes is the size of the header, with any functions.
	Bytes int64
	// FirstKeys is the number of keys in FirstDatabase, which is the first that has any.
	FirstKeys, FirstDatabase int64
	// IsEmpty says that the snapshot ends after the header.
	IsEmpty bool
}

var numericFields = []string{"ctime", "used-mem", "aof-base", "repl-offset"}

// ReadHeader returns as much as it can read, because the file may be unfinished.
func ReadHeader(r io.Reader) Header {
	const opFunction = 245
	h := Header{Numbers: map[string]int64{}}
	in := newInput(r)
	in.skip(uint64(len(preambleHeader)))
	for {
		h.Bytes = in.offset
		switch in.take(1)[0] {
		case opField:
			in.field(h.Numbers)
		case opFunction:
			in.skipString()
		case opModuleData:
			in.skipModuleData()
		case opDatabase:
			h.FirstDatabase = int64(in.number())
		case opEnd:
			h.IsEmpty = true
			return h
		case opTableSizes:
			h.FirstKeys = int64(in.number())
			return h
		default:
			return h
		}
	}
}

func (in *input) field(numbers map[string]int64) {
	size, _ := in.buffer.Peek(1) // the next read reports the error
	if len(size) == 0 || size[0] >= number14 {
		in.skipPair()
		return
	}
	name := string(in.take(int(in.number())))
	if !slices.Contains(numericFields, name) {
		in.skipString()
		return
	}
	value := in.integerString()
	if in.err == nil {
		numbers[name] = value
	}
}

// ReplicationOffset returns the offset in the header of any server's snapshot, which may be unfinished.
func ReplicationOffset(r io.Reader) (int64, error) {
	offset, found := ReadHeader(r).Numbers["repl-offset"]
	if !found {
		return 0, ErrFormat
	}
	return offset, nil
}
