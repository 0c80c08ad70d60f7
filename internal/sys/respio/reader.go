package respio

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"gosentinel/internal/wire/resp"
)

// Error is an error reply.
type Error string

func (e Error) Error() string { return string(e) }

// Code returns the first word of the error reply in err, such as NOAUTH, or "" if err has none.
func Code(err error) string {
	reply, _ := errors.AsType[Error](err)
	code, _, _ := strings.Cut(string(reply), " ")
	return code
}

// Check returns v, with an Error if v is an error reply.
func Check(v resp.Value) (resp.Value, error) {
	if v.Kind == resp.Error {
		return v, Error(v.Str)
	}
	return v, nil
}

// bufferSize has room for a usual reply to INFO.
const bufferSize = 8 << 10

// Reader reads the replies of one connection.
type Reader struct {
	in     *bufio.Reader
	limits resp.Limits
}

// NewReader uses in as its buffer if that is a *bufio.Reader of at least 8 KB.
func NewReader(in io.Reader, limits resp.Limits) *Reader {
	return &Reader{bufio.NewReaderSize(in, bufferSize), limits}
}

// Next returns the next reply or push. An error reply is a value; after an error, the connection is unusable.
func (r *Reader) Next() (resp.Value, error) {
	var partial resp.Partial
	var earlier []byte // the start of a reply that takes several reads
	for {
		_, err := r.in.Peek(1)
		if err != nil {
			return resp.Value{}, err
		}
		wire, _ := r.in.Peek(r.in.Buffered()) // neither Peek nor Discard can fail for buffered bytes
		if earlier != nil {
			wire = append(earlier, wire...)
		}
		if len(wire) >= partial.Want(wire, r.limits) {
			v, n, err := resp.Decode(wire, r.limits)
			if err != nil {
				// The first line identifies another protocol, such as TLS. Later lines may hold secrets.
				line, _, _ := bytes.Cut(wire, []byte("\r\n"))
				return v, fmt.Errorf("%w: %.40q", err, line)
			}
			_, _ = r.in.Discard(n - len(earlier))
			return v, nil
		}
		if earlier == nil {
			wire = bytes.Clone(wire)
		}
		earlier = wire
		_, _ = r.in.Discard(r.in.Buffered())
	}
}

// Line returns the first line of the next reply with its type byte, or an Error. The caller takes any
// payload from Read, so its size has no limit. Line skips the newlines that a master sends while it
// prepares a snapshot.
func (r *Reader) Line() (string, error) {
	for {
		raw, err := r.in.ReadSlice('\n')
		line := strings.TrimSpace(string(raw))
		switch {
		case err != nil:
			return "", err
		case strings.HasPrefix(line, "-"):
			return "", Error(line[1:])
		case line != "":
			return line, nil
		}
	}
}

// Read returns the undecoded bytes that follow a Line.
func (r *Reader) Read(p []byte) (int, error) { return r.in.Read(p) }
