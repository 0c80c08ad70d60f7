package transfer

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/membership"
	"gosentinel/internal/redial"
	"gosentinel/internal/resp"
)

const (
	copyBuffer  = 1 << 20
	dialTimeout = 10 * time.Second
	// endMarkBytes is the length of the random text that ends a snapshot of unknown size.
	endMarkBytes = 40
)

// replicaConn is a connection that speaks the replication protocol, which client libraries do not.
type replicaConn struct {
	net.Conn
	in *bufio.Reader
}

// Read fails if the server is silent. While it prepares a snapshot, it sends a newline each second.
func (c *replicaConn) Read(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(replyTimeout))
	return c.Conn.Read(p)
}

// dialAsReplica logs in and announces an address that no Sentinel monitors. The connection ends with ctx.
//
// Rule: M-40.
func (s *server) dialAsReplica(ctx context.Context) (*replicaConn, error) {
	dialing, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	conn, err := new(redial.Dialer).Dial(dialing, s.address, s.login.TLS)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	c := &replicaConn{Conn: conn}
	c.in = bufio.NewReader(c)
	err = c.logIn(s.login.User, s.login.Password)
	if err != nil {
		return c, err
	}
	_, err = c.command("REPLCONF", "ip-address", membership.HiddenHost, "capa", "eof")
	return c, err
}

func (c *replicaConn) logIn(user, password string) error {
	if user == "" && password == "" {
		return nil
	}
	_, err := c.command("AUTH", cmp.Or(user, "default"), password)
	if err != nil && strings.Contains(err.Error(), "wrong number of arguments") { // Redis 5 has no users
		_, err = c.command("AUTH", password)
	}
	return err
}

func (c *replicaConn) command(args ...string) (string, error) {
	_, err := c.Write(resp.AppendCommand(nil, args...))
	if err != nil {
		return "", err
	}
	return c.line()
}

func (c *replicaConn) line() (string, error) {
	for {
		raw, err := c.in.ReadSlice('\n')
		line := strings.TrimSpace(string(raw))
		switch {
		case err != nil:
			return "", err
		case strings.HasPrefix(line, "-"):
			return "", errors.New(line[1:])
		case line != "":
			return line, nil
		}
	}
}

// errOlderSnapshot means that the server offered a snapshot that it had already begun for a replica.
var errOlderSnapshot = errors.New("its snapshot began before this backup")

// download copies a snapshot that covers a position, unless that is zero.
func (s *server) download(ctx context.Context, required position, out io.Writer) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c, err := s.dialAsReplica(ctx)
	if err != nil {
		return err
	}
	// The server then sends no stream, and never counts this connection for WAIT or min-replicas-to-write.
	_, err = c.command("REPLCONF", "rdb-only", "1")
	if err != nil {
		return err
	}
	// Otherwise Valkey writes an older format, and fails on data that needs its own.
	if s.info["valkey_version"] != "" {
		_, _ = c.command("REPLCONF", "version", s.info["valkey_version"]) // a version that rejects this has one format
	}
	line, err := c.command("PSYNC", "?", "-1")
	if err != nil {
		return err
	}
	var taken position
	_, err = fmt.Sscanf(line, "+FULLRESYNC %s %d", &taken.replID, &taken.offset)
	if err != nil {
		return fmt.Errorf("unexpected reply %.60q", line)
	}
	if required.replID != "" && !taken.covers(required) {
		return errOlderSnapshot
	}
	line, err = c.line()
	if err != nil {
		return err
	}
	mark, hasMark := strings.CutPrefix(line, "$EOF:")
	if hasMark && len(mark) == endMarkBytes {
		return copyUntil(out, c.in, []byte(mark))
	}
	size, err := strconv.ParseInt(line[1:], 10, 64)
	if err != nil {
		return fmt.Errorf("unexpected reply %.60q", line)
	}
	_, err = io.CopyN(out, c.in, size)
	return err
}

// copyUntil copies everything before a mark that ends the input.
func copyUntil(out io.Writer, in io.Reader, mark []byte) error {
	buffer, filled := make([]byte, copyBuffer), 0
	for {
		n, err := in.Read(buffer[filled:])
		filled += n
		if bytes.HasSuffix(buffer[:filled], mark) {
			_, err = out.Write(buffer[:filled-len(mark)])
			return err
		}
		if err != nil {
			return fmt.Errorf("the snapshot ended early: %w", err)
		}
		if filled < len(buffer) {
			continue
		}
		kept := filled - len(mark)
		_, err = out.Write(buffer[:kept])
		if err != nil {
			return err
		}
		filled = copy(buffer, buffer[kept:])
	}
}
