package transfer

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"

	"gosentinel/internal/wire/resp"
)

// pipeline sends commands in batches. Unlike a client library, it passes a value on without holding all of it.
type pipeline struct {
	*replicaConn
	out *bufio.Writer
}

// openPipeline selects a database. The connection ends with ctx.
func (s *server) openPipeline(ctx context.Context, database int) (*pipeline, error) {
	c, err := s.dial(ctx)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.address, err)
	}
	if database != 0 {
		_, err = c.command("SELECT", strconv.Itoa(database))
	}
	if err != nil {
		return nil, fmt.Errorf("the input has keys in database %d, which %s does not have (%w); to copy only database 0, give --keys and --db 0", database, s.address, err)
	}
	return &pipeline{c, bufio.NewWriterSize(c, connectionBuffer)}, nil
}

// send buffers a command. The next reply reports an error.
func (p *pipeline) send(args ...string) {
	_, _ = p.out.Write(resp.AppendCommand(p.out.AvailableBuffer(), args...))
}

func (p *pipeline) reply() (string, error) {
	err := p.out.Flush()
	if err != nil {
		return "", err
	}
	return p.in.Line()
}

// number returns an integer reply, or the size of a string that the caller must then read. It returns -1 for nil.
func (p *pipeline) number() (int64, error) {
	line, err := p.reply()
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(line[1:], 10, 64)
}

// sendWith buffers a command with one argument that is the pending string of another pipeline.
func (p *pipeline) sendWith(before []string, source *pipeline, size int64, after []string) error {
	words := func(all []string) {
		for _, word := range all {
			fmt.Fprintf(p.out, "$%d\r\n%s\r\n", len(word), word)
		}
	}
	fmt.Fprintf(p.out, "*%d\r\n", len(before)+1+len(after))
	words(before)
	fmt.Fprintf(p.out, "$%d\r\n", size)
	_, err := io.CopyN(p.out, source.in, size+int64(len("\r\n")))
	words(after)
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}
