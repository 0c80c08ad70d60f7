package datafile

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"
)

// Entry is a command, a whole transaction or an annotation. A file stays loadable if it is cut after any entry.
type Entry struct {
	End        int64  // the offset after its last byte
	Annotation string // such as "TS:1700000000", or ""; for a transaction, the last one inside it
}

// Timestamp returns the Unix time of the commands from this entry on, if it states one.
func (e Entry) Timestamp() (seconds int64, found bool) {
	digits, found := strings.CutPrefix(e.Annotation, "TS:")
	if !found {
		return 0, false
	}
	seconds, err := strconv.ParseInt(digits, 10, 64)
	return seconds, err == nil
}

// Reader reads the entries of an append-only file, after any preamble.
type Reader struct {
	// Rename, if set, returns the standard name of a command that a server has renamed, or "".
	Rename func(name []byte) string

	in    *input
	names []string
	visit func(offset int64, args [][]byte)
	args  [][]byte
	arena []byte // holds args
}

// NewReader returns a Reader whose offsets count from the present position of r.
func NewReader(r io.Reader) *Reader { return &Reader{in: newInput(r)} }

// These limits bound the memory for one visited command.
const (
	maxVisitedWords = 1 << 18
	maxVisitedBytes = 8 << 20
)

// Visit makes Next call visit for each command with one of the names, or for all if names is nil. The arguments
// are valid during the call. Each has at most 64 KiB, and those beyond the limits above are left out.
func (r *Reader) Visit(names []string, visit func(offset int64, args [][]byte)) {
	r.names, r.visit = names, visit
}

// Next returns the next entry. The error is io.EOF after the last one, io.ErrUnexpectedEOF if the
// file ends inside one, and ErrFormat for other damage.
func (r *Reader) Next() (Entry, error) {
	in := r.in
	_, err := in.buffer.Peek(1)
	if err != nil && in.err == nil {
		return Entry{}, err
	}
	var entry Entry
	name := r.record(&entry)
	if isNamed(name, "multi") {
		for in.err == nil && !isNamed(name, "exec") {
			name = r.record(&entry)
		}
	}
	if in.err != nil {
		return Entry{}, in.err
	}
	entry.End = in.offset
	return entry, nil
}

func isNamed(name []byte, want string) bool {
	return len(name) == len(want) && strings.EqualFold(string(name), want)
}

func (r *Reader) isVisited(name []byte) bool {
	if r.names == nil {
		return r.visit != nil
	}
	return slices.ContainsFunc(r.names, func(want string) bool { return isNamed(name, want) })
}

// record reads an annotation into the entry, or reads a command and returns its name.
func (r *Reader) record(entry *Entry) (name []byte) {
	in, start := r.in, r.in.offset
	kind := in.next()
	if kind == '#' {
		entry.Annotation = string(in.line())
		return nil
	}
	if kind != '*' {
		in.fail(ErrFormat)
	}
	words := in.decimal()
	if words == 0 {
		in.fail(ErrFormat)
	}
	r.args, r.arena = r.args[:0], r.arena[:0]
	r.word(true)
	if r.Rename != nil && in.err == nil {
		if standard := r.Rename(r.args[0]); standard != "" {
			r.args[0] = []byte(standard)
		}
	}
	isVisited := r.isVisited(r.args[0])
	for k := uint64(1); k < words && in.err == nil; k++ {
		r.word(isVisited && k < maxVisitedWords && len(r.arena) < maxVisitedBytes)
	}
	if isVisited && in.err == nil {
		r.visit(start, r.args)
	}
	return r.args[0]
}

func (r *Reader) word(keep bool) {
	in := r.in
	in.expect("$")
	size := in.decimal()
	if keep {
		start, kept := len(r.arena), min(size, bufferBytes)
		r.arena = append(r.arena, in.take(int(kept))...)
		r.args = append(r.args, r.arena[start:])
		size -= kept
	}
	in.skip(size)
	in.expect("\r\n")
}

// next is a faster take(1).
func (in *input) next() byte {
	if in.err != nil {
		return 0
	}
	b, err := in.buffer.ReadByte()
	if err != nil {
		in.fail(err)
		return 0
	}
	in.offset++
	return b
}

func (in *input) expect(text string) {
	for k := range len(text) {
		if in.next() != text[k] {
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
