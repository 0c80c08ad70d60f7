package proxyd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"

	"gosentinel/internal/rules/service"
	"gosentinel/internal/sys/platform"
	"gosentinel/internal/wire/resp"
)

// answerMost is how long who has started a proxy waits for an answer.
const answerMost = 3 * time.Second

// Set applies a line of a file, cut into words, to settings that may be zero; the text
// says what is wrong with it, "" = nothing.
//
// Rule: P-1.
func (s *Settings) Set(words []string) string {
	if s.Map == nil {
		s.Map = map[string]string{}
	}
	return s.apply(words)
}

// Ask has a proxy answer some words of its control socket, for who has started it; child is the other end of
// Settings.Parent. An error says that no answer has come in time. Any goroutine may call it.
//
// Each request has its own connection, so none waits for another, and a late reply is discarded.
//
// Rule: P-2, P-110.
func Ask(child *net.UnixConn, words ...string) (resp.Value, error) {
	patience := answerMost
	if strings.EqualFold(words[0], "HOLD") && len(words) == 2 { // the reply comes when no write is in flight, or when the hold ends
		ms, _ := strconv.Atoi(words[1])
		patience += min(max(0, time.Duration(ms)*time.Millisecond), holdByHandMost)
	}
	fds, err := platform.Socketpair()
	if err != nil {
		return resp.Value{}, err
	}
	defer syscall.Close(fds[1])
	conn, err := connOf(fds[0])
	if err != nil {
		return resp.Value{}, err
	}
	defer conn.Close()
	if err := child.SetWriteDeadline(time.Now().Add(patience)); err != nil {
		return resp.Value{}, err
	}
	if _, err := (&files{conn: child, own: fds[1:]}).Write([]byte{0}); err != nil {
		return resp.Value{}, err
	}
	c := &asker{conn: conn, patience: patience}
	v, err := c.do(words...)
	if !c.broken {
		err = nil // an error is an answer, too
	}
	return v, err
}

// TakeSettings is the order, known to Ask only, to go by the settings in its second word: the text of a file.
//
// Rule: P-8.
const TakeSettings = "SETTINGS"

// answerParent serves Ask until the parent closes its socket. It passes new settings to next.
func (s *server) answerParent(ctx context.Context, parent *net.UnixConn, next chan<- Settings) {
	defer context.AfterFunc(ctx, func() { parent.Close() })()
	orders := make(chan order)
	go s.sort(ctx, orders, next)
	for from := (&files{conn: parent}); ; {
		_, err := from.Read(make([]byte, 1))
		if errors.Is(err, errNoDescriptor) {
			continue // who asks sees the end
		}
		if err != nil {
			return
		}
		fds, err := from.take(1)
		if err != nil {
			return
		}
		if conn, err := connOf(fds[0]); err == nil {
			go converse(ctx, conn, orders, nil)
		}
	}
}

// sort gives orders to whom they are for.
func (s *server) sort(ctx context.Context, orders <-chan order, next chan<- Settings) {
	for {
		var q order
		select {
		case q = <-orders:
		case <-ctx.Done():
			return
		}
		if err := s.listenError.Load(); q.name() == serviceOrder && err != nil && *err != nil {
			q.answer <- serviceReply(service.Sample{Failure: service.Failure{
				Cause: (*err).Error(), IsLocal: true,
				Step: "Stop the program that has its address in use, or change the address. The proxy keeps retrying",
			}})
			continue
		}
		if q.name() != TakeSettings || len(q.words) != 2 {
			select {
			case s.tracking.asked <- q:
			case <-ctx.Done():
			}
			continue
		}
		set, err := parse("settings", q.words[1], nil)
		if err != nil {
			q.answer <- resp.Err("ERR " + err.Error())
			continue
		}
		select {
		case next <- set:
			q.answer <- done
		case <-ctx.Done():
		}
	}
}

// inherited is a listening socket that the process was started with: by a Sentinel, or by
// systemd.
func inherited(number string) (*os.File, error) {
	fd, err := strconv.Atoi(number)
	if err == nil {
		var listens bool
		listens, err = platform.IsListening(fd)
		if err == nil && !listens {
			err = syscall.EINVAL
		}
	}
	if err != nil {
		return nil, fmt.Errorf("listen: fd:%s is not a listening socket: %w", number, err)
	}
	syscall.CloseOnExec(fd)
	if err := syscall.SetNonblock(fd, true); err != nil {
		return nil, fmt.Errorf("listen: fd:%s: %w", number, err)
	}
	return os.NewFile(uintptr(fd), "fd:"+number), nil
}

// removeStale removes a socket file without a listener, which a killed process has left behind.
func removeStale(path string) {
	conn, err := net.Dial("unix", path)
	if err == nil {
		conn.Close()
	} else if errors.Is(err, syscall.ECONNREFUSED) {
		_ = os.Remove(path) // that it could not be is told by who listens
	}
}
