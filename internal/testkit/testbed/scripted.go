package testbed

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"gosentinel/internal/wire/resp"
)

// Scripted are fake nodes with replies that a test has specified. Their addresses are not real, and
// can be reached only through Dial.
type Scripted struct {
	dir  string
	mu   sync.Mutex
	ends []net.Listener
}

// Answers gives the replies to one command, and the messages that follow it.
type Answers func(args []string) []resp.Value

// NewScripted makes an empty network.
func NewScripted() (*Scripted, error) {
	dir, err := os.MkdirTemp("", "scripted") // short, as the path of a unix socket must be
	if err != nil {
		return nil, err
	}
	return &Scripted{dir: dir}, nil
}

// Serve puts a node at host:port. answer is called by the goroutine of each
// connection; how a connection is opened (HELLO, CLIENT) it does not hear of.
func (s *Scripted) Serve(address string, answer Answers) error {
	ln, err := net.Listen("unix", filepath.Join(s.dir, address))
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ends = append(s.ends, ln)
	go func() {
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			go converse(conn, answer)
		}
	}()
	return nil
}

// Dial connects to a node; where none is the connection is refused.
func (s *Scripted) Dial(_ context.Context, _, address string) (net.Conn, error) {
	conn, err := net.Dial("unix", filepath.Join(s.dir, address))
	if err != nil {
		return nil, errors.New("connection refused")
	}
	return conn, nil
}

// Close ends all nodes. Connections that are open end with their clients.
func (s *Scripted) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, ln := range s.ends {
		_ = ln.Close()
	}
	return os.RemoveAll(s.dir)
}

// converse answers one client until it hangs up.
func converse(conn net.Conn, answer Answers) {
	defer conn.Close()
	var in []byte
	room := make([]byte, 16<<10)
	for {
		n, err := conn.Read(room)
		if err != nil {
			return
		}
		in = append(in, room[:n]...)
		var out []byte
		for {
			v, n, err := resp.Decode(in, resp.Limits{})
			if err != nil {
				break // the rest of it comes
			}
			in = in[n:]
			replies := []resp.Value{resp.OK}
			switch args := Texts(v); {
			case strings.EqualFold(args[0], "client") && !(len(args) > 1 && slices.Contains([]string{"list", "pause", "unpause"}, strings.ToLower(args[1]))):
			case strings.EqualFold(args[0], "hello"):
				replies[0] = resp.Err("ERR unknown command")
			default:
				replies = answer(args)
			}
			for _, reply := range replies {
				out = resp.Append(out, 2, reply)
			}
		}
		if _, err := conn.Write(out); err != nil {
			return
		}
	}
}
