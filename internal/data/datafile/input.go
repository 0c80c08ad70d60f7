package datafile

import (
	"bufio"
	"errors"
	"io"
)

// ErrFormat means that a file has bytes that this package cannot read. A file that merely ends too
// early causes io.ErrUnexpectedEOF instead.
var ErrFormat = errors.New("invalid or unsupported file format")

// bufferBytes keeps system calls rare. It also bounds a line.
const bufferBytes = 64 << 10

// input counts the bytes that it has consumed. After the first error, its methods consume nothing.
type input struct {
	buffer *bufio.Reader
	offset int64
	err    error
}

func newInput(r io.Reader) *input {
	return &input{buffer: bufio.NewReaderSize(r, bufferBytes)}
}

func (in *input) fail(err error) {
	if err == nil || in.err != nil {
		return
	}
	in.err = err
	if errors.Is(err, io.EOF) {
		in.err = io.ErrUnexpectedEOF
	}
}

// take returns the next few bytes, which are valid until the next call, or zeros after an error.
func (in *input) take(n int) []byte {
	data, err := in.buffer.Peek(n)
	in.fail(err)
	if in.err != nil {
		return make([]byte, n)
	}
	in.skip(uint64(n))
	return data
}

func (in *input) skip(n uint64) {
	for n > 0 && in.err == nil {
		skipped, err := in.buffer.Discard(int(min(n, bufferBytes)))
		in.offset += int64(skipped)
		n -= uint64(skipped)
		in.fail(err)
	}
}

// repeat calls read n times, or until an error.
func (in *input) repeat(n uint64, read func()) {
	for ; n > 0 && in.err == nil; n-- {
		read()
	}
}
