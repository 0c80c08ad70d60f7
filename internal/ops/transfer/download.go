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

	"gosentinel/internal/rules/membership"
	"gosentinel/internal/sys/redial"
	"gosentinel/internal/sys/respio"
	"gosentinel/internal/wire/resp"
)

const (
	copyBuffer       = 1 << 20
	connectionBuffer = 64 << 10
	dialTimeout      = 10 * time.Second
	// endMarkBytes is the length of the random text that ends a snapshot of unknown size.
	endMarkBytes = 40
)

// replicaConn is a connection that speaks the replication protocol, which client libraries do not.
type replicaConn struct {
	net.Conn
	in *respio.Reader
}

// Read fails if the server is silent. While it prepares a snapshot, it sends a newline each second.
func (c *replicaConn) Read(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(replyTimeout))
	return c.Conn.Read(p)
}

func (c *replicaConn) Write(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(replyTimeout))
	return c.Conn.Write(p)
}

// dial logs in. The connection ends with ctx.
func (s *server) dial(ctx context.Context) (*replicaConn, error) {
	dialing, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	conn, err := new(redial.Dialer).Dial(dialing, s.address, s.login.TLS)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	c := &replicaConn{Conn: conn}
	c.in = respio.NewReader(bufio.NewReaderSize(c, connectionBuffer), resp.ReplyLimits())
	return c, c.logIn(s.login.User, s.login.Password)
}

// dialAsReplica announces an address that no Sentinel monitors.
//
// Rule: M-40.
func (s *server) dialAsReplica(ctx context.Context, options ...string) (*replicaConn, error) {
	c, err := s.dial(ctx)
	if err != nil {
		return c, err
	}
	_, err = c.command(append([]string{"REPLCONF", "ip-address", membership.HiddenHost}, options...)...)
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
	return c.in.Line()
}

// errOlderSnapshot means that the server offered a snapshot that it had already begun for a replica.
var errOlderSnapshot = errors.New("its snapshot began before this backup")

// download copies a snapshot that covers a position, unless that is zero.
func (s *server) download(ctx context.Context, required position, out *snapshotWriter) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c, err := s.dialForSnapshot(ctx, "capa", "eof")
	if err != nil {
		return err
	}
	err = c.beginSnapshot(required, fullSyncCommand)
	if err != nil {
		return err
	}
	_ = s.refresh(ctx) // the snapshot is worth saving without it
	out.source = s.info
	return c.receiveSnapshot(out)
}

func (s *server) dialForSnapshot(ctx context.Context, options ...string) (*replicaConn, error) {
	// The server then sends no stream, and never counts this connection for WAIT or min-replicas-to-write.
	c, err := s.dialAsReplica(ctx, append(options, "rdb-only", "1")...)
	if err != nil {
		return nil, err
	}
	// Otherwise Valkey writes an older format, and fails on data that needs its own.
	if s.info["valkey_version"] != "" {
		_, _ = c.command("REPLCONF", "version", s.info["valkey_version"]) // a version that rejects this has one format
	}
	return c, nil
}

// beginSnapshot returns when the server has forked.
func (c *replicaConn) beginSnapshot(required position, request ...[]string) error {
	var packet []byte
	for _, command := range request {
		packet = resp.AppendCommand(packet, command...)
	}
	_, err := c.Write(packet)
	if err != nil {
		return err
	}
	line, err := c.in.Line()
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
	return nil
}

func (c *replicaConn) receiveSnapshot(out io.Writer) error {
	line, err := c.in.Line()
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
