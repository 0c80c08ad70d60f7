package datafile

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"strconv"
	"strings"
)

// Entry is a command, a whole transaction or an annotation. A file stays loadable if it is cut after any entry.
type Entry struct {
	End        int64  // the offset after its last byte
	Annotation string // such as "TS:1700000000", or ""
}

// Reader reads the entries of an append-only file, after any preamble.
type Reader struct{ in *input }

// NewReader returns a Reader whose offsets count from the present position of r.
func NewReader(r io.Reader) *Reader { return &Reader{newInput(r)} }

// Next returns the next entry. The error is io.EOF after the last one, io.ErrUnexpectedEOF if the
// file ends inside one, and ErrFormat for other damage.
func (r *Reader) Next() (Entry, error) {
	in := r.in
	_, err := in.buffer.Peek(1)
	if err != nil && in.err == nil {
		return Entry{}, err
	}
	name, annotation := in.record()
	if strings.EqualFold(name, "multi") {
		for in.err == nil && !strings.EqualFold(name, "exec") {
			name, _ = in.record()
		}
	}
	if in.err != nil {
		return Entry{}, in.err
	}
	return Entry{End: in.offset, Annotation: annotation}, nil
}

// record reads an annotation or a command. It returns a name only if that is short enough to be MULTI or EXEC.
func (in *input) record() (name, annotation string) {
	kind := in.take(1)[0]
	if kind == '#' {
		return "", string(in.line())
	}
	if kind != '*' {
		in.fail(ErrFormat)
	}
	words := in.decimal()
	if words == 0 {
		in.fail(ErrFormat)
	}
	for k := uint64(0); k < words && in.err == nil; k++ {
		in.expect("$")
		size := in.decimal()
		if k == 0 && size <= uint64(len("multi")) {
			name = string(in.take(int(size)))
		} else {
			in.skip(size)
		}
		in.expect("\r\n")
	}
	return name, ""
}

func (in *input) expect(text string) {
	for k := range len(text) {
		if in.take(1)[0] != text[k] {
			in.fail(ErrFormat)
		}
	}
}

// line returns the rest of a line, which is valid until the next call.
func (in *input) line() []byte {
	if in.err != nil {
		return nil
	}
	line, err := in.buffer.ReadSlice('\n')
	in.offset += int64(len(line))
	// Zeros in a line are a lost block, even if the file ends before the line does.
	if bytes.IndexByte(line, 0) >= 0 || errors.Is(err, bufio.ErrBufferFull) {
		in.fail(ErrFormat)
	}
	in.fail(err)
	return bytes.TrimSuffix(line, []byte("\r\n"))
}

func (in *input) decimal() uint64 {
	n, err := strconv.ParseUint(string(in.line()), 10, 64)
	if err != nil {
		in.fail(ErrFormat)
	}
	return n
}
