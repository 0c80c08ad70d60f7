package proxyd

import (
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"gosentinel/internal/proxy"
	"gosentinel/internal/resp"
)

const (
	// handOverFormat changes with what the two processes tell each other: proxy.State may have
	// more fields without it.
	handOverFormat = "1"
	successorReady = 30 * time.Second // from the sockets to its first word; it needs readyMost itself
	readyMost      = 3 * time.Second  // for the first lease
	successorHangs = 10 * time.Second // without a word, while clients are on their way
	underWay       = 32               // clients at a time: nobody serves them meanwhile
	stillGoing     = time.Second      // who goes so soon behind another is waited for, however short Settings.Drain is
	lookAgain      = 10 * time.Millisecond
)

// successor is another process that wants all clients. It has asked on the control socket, so
// it may.
type successor struct {
	conn  *net.UnixConn
	words []string
	done  chan struct{} // closed when conn is not needed any more
}

// offer is what it is told first, with the doors as files.
type offer struct {
	Doors   []string
	Clients int
}

// handOver gives all to another process. It reports false if that has come to nothing: then all
// is as it was, but for the clients that the other one had got.
//
// Rule: P-112.
func (s *server) handOver(ctx context.Context, to successor) bool {
	defer close(to.done)
	refusal := ""
	switch {
	case s.l == nil:
		refusal = "ERR hot restart is not supported in cluster mode; stop the running proxy first"
	case len(to.words) != 3 || to.words[1] != handOverFormat:
		refusal = "ERR unsupported hot restart request; expected HANDOVER " + handOverFormat + " <master>"
	case to.words[2] != s.set.Master:
		refusal = "ERR the running proxy serves a different master, '" + s.set.Master + "'"
	case !s.l.leave(true):
		refusal = "ERR writes are paused by HOLD; send RESUME before a hot restart"
	}
	if refusal != "" {
		_, _ = to.conn.Write(resp.Append(nil, 2, resp.Err(refusal))) // who is gone needs none
		return false
	}
	log := s.log.With("process", peer(to.conn))
	log.Info("hot restart started; transferring clients to the new proxy process")
	began := time.Now()
	if err := s.giveAll(ctx, to.conn); err != nil {
		s.l.leave(false)
		log.Warn("hot restart failed; the current proxy process keeps serving", "error", err)
		return false
	}
	log.Info("hot restart completed; this proxy process is exiting", "after", time.Since(began).Round(time.Millisecond))
	return true
}

// giveAll gives the doors, and then the clients. After an error all of that which is not the
// other's is served here again.
func (s *server) giveAll(ctx context.Context, conn *net.UnixConn) error {
	files := &files{conn: conn}
	out := gob.NewEncoder(files)
	o := offer{Clients: s.clients()}
	for name, d := range s.doors { // any order: each is told with its name
		o.Doors = append(o.Doors, name)
		files.own = append(files.own, descriptor(d.f))
	}
	if _, err := conn.Write([]byte("+OK\r\n")); err != nil {
		return err
	}
	if err := out.Encode(o); err != nil {
		return err
	}
	if err := conn.SetReadDeadline(time.Now().Add(successorReady)); err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { _ = conn.SetReadDeadline(time.Now()) })()
	if _, err := conn.Read(make([]byte, 1)); err != nil {
		return err
	}
	s.doors.rest()
	err := out.Encode(s.l.p.Number())
	if err == nil {
		err = s.giveClients(files, out)
	}
	if err != nil {
		s.doors.open()
	}
	return err
}

// giving are clients on their way to another process.
type giving struct {
	queue chan *proxy.State
	sent  chan *proxy.State // and perhaps not received
	left  atomic.Int64      // in either
}

// send sends them, until there will be no more.
func (g *giving) send(files *files, out *gob.Encoder) {
	for c := range g.queue {
		g.sent <- c
		files.own = c.Files
		_ = out.Encode(c) // who reads the answers finds out
	}
	close(g.sent)
}

// received is told how many the other process has confirmed.
func (g *giving) received(n int) {
	for range n {
		(<-g.sent).Close()
		g.left.Add(-1)
	}
}

// giveClients gives each client as soon as he can go, until Settings.Drain is over. Who has been
// sent stays open here until the other process has confirmed that he is there.
func (s *server) giveClients(files *files, out *gob.Encoder) error {
	g := &giving{queue: make(chan *proxy.State, max(1, s.clients())), sent: make(chan *proxy.State, underWay)}
	hands := &proxy.Hands{
		Room: func() bool { return g.left.Load() < underWay },
		Take: func(c *proxy.State) {
			g.left.Add(1)
			g.queue <- c // there is room for all, as nobody comes any more
		},
	}
	go g.send(files, out)
	s.l.p.HandOver(hands)
	s.readers.handOver(hands)
	answers, end := make([]byte, underWay), time.Now().Add(s.set.Drain)
	went, owes := time.Now(), time.Now() // when the last one went, and since when there is an answer to wait for
	for {
		_ = files.conn.SetReadDeadline(time.Now().Add(lookAgain)) // Read says what is wrong
		n, err := files.conn.Read(answers)
		g.received(n)
		if n > 0 {
			went, owes = time.Now(), time.Now()
			s.l.p.HasRoom()
			s.readers.hasRoom()
		}
		here := s.clients() // is asked first: who goes counts as under way before he counts as gone
		left := g.left.Load()
		if left == 0 {
			owes = time.Now()
		}
		switch {
		case time.Since(owes) > successorHangs:
			err = errors.New("the new proxy process stopped responding")
		case err != nil && !errors.Is(err, os.ErrDeadlineExceeded):
		case left == 0 && (here == 0 || time.Now().After(end) && time.Since(went) > stillGoing):
			return nil // the queue stays open: somebody may be about to go still
		default:
			continue
		}
		s.takeBack(g, files.conn)
		return err
	}
}

// takeBack has all stay whom the other process has not confirmed. If it lives still it learns by
// the end of the connection that they are not its own.
func (s *server) takeBack(g *giving, conn *net.UnixConn) {
	s.l.p.HandOver(nil)
	s.readers.handOver(nil)
	close(g.queue)
	_, _ = conn.CloseWrite(), conn.CloseRead() // what it had confirmed can be read still
	_ = conn.SetReadDeadline(time.Time{})
	for answers := make([]byte, underWay); ; {
		n, err := conn.Read(answers)
		g.received(n)
		if err != nil {
			break
		}
	}
	for c := range g.sent {
		s.takeOver(c)
	}
}

func (s *server) takeOver(c *proxy.State) {
	switch {
	case !c.ReadOnly:
		s.l.p.TakeOver(c)
	case s.readers != nil:
		s.readers.takeOver(c)
	default:
		c.Close() // that address is gone
	}
}

func (s *server) clients() int { return s.p.Clients() + s.readers.clients() }

// former is the process that has served until now.
type former struct {
	files *files
	in    *gob.Decoder
	offer offer
	doors map[string]*os.File // that nobody has taken yet
}

// findFormer asks who answers at the control socket for all that he has; nil = nobody does.
func findFormer(set *Settings) (*former, error) {
	if set.Control == "" {
		return nil, nil
	}
	conn, err := net.DialTimeout("unix", set.Control, successorHangs)
	if errors.Is(err, os.ErrNotExist) || errors.Is(err, errNobody) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	f := &former{files: &files{conn: conn.(*net.UnixConn)}, doors: map[string]*os.File{}}
	f.in = gob.NewDecoder(f.files)
	if err := f.ask(set.Master); err != nil {
		f.close()
		return nil, fmt.Errorf("hot restart from the proxy at %s failed: %w", set.Control, err)
	}
	return f, nil
}

func (f *former) ask(master string) error {
	conn := f.files.conn
	if err := conn.SetDeadline(time.Now().Add(successorHangs)); err != nil {
		return err
	}
	if _, err := conn.Write(resp.AppendCommand(nil, "HANDOVER", handOverFormat, master)); err != nil {
		return err
	}
	line := ""
	for b := make([]byte, 1); b[0] != '\n'; line += string(b) { // what follows belongs to in
		if _, err := conn.Read(b); err != nil {
			return err
		}
	}
	if line != "+OK\r\n" {
		return errors.New(strings.TrimSpace(strings.TrimPrefix(line, "-")))
	}
	if err := f.in.Decode(&f.offer); err != nil {
		return err
	}
	fds, err := f.files.take(len(f.offer.Doors))
	if err != nil {
		return err
	}
	for k, name := range f.offer.Doors {
		if err := syscall.SetNonblock(fds[k], true); err != nil { // as listen gives them
			return err
		}
		f.doors[name] = os.NewFile(uintptr(fds[k]), name)
	}
	if fit := clientsThatFit(); f.offer.Clients > fit {
		return errors.New("the running proxy has more clients than this process's open file limit allows; raise the limit")
	}
	return nil
}

// listeners are those of the former process.
func (f *former) listeners() map[string]*os.File {
	if f == nil {
		return nil
	}
	return f.doors
}

func (f *former) close() {
	if f == nil {
		return
	}
	for _, d := range f.doors { // any order: each for itself
		d.Close()
	}
	for _, fd := range f.files.got {
		syscall.Close(fd)
	}
	f.files.conn.Close()
}

// follow has s serve instead of the former process as soon as it can. arrived is closed when all
// clients of that one are here.
func (f *former) follow(ctx context.Context, s *server, arrived chan<- struct{}) error {
	if f == nil {
		close(arrived)
		return nil
	}
	newest(s.l.wanted, struct{}{}) // leases are there for who wants to write
	select {
	case <-s.ready:
	case <-time.After(readyMost): // the former one may have none either
	case <-ctx.Done():
		return ctx.Err()
	}
	if err := f.begin(s); err != nil {
		return fmt.Errorf("hot restart failed before the old proxy process transferred its clients: %w", err)
	}
	go func() {
		f.bring(s)
		close(arrived)
	}()
	return nil
}

// begin tells the former process that s serves from now on.
func (f *former) begin(s *server) error {
	if err := f.files.conn.SetDeadline(time.Now().Add(successorHangs)); err != nil {
		return err
	}
	if _, err := f.files.conn.Write([]byte{1}); err != nil {
		return err
	}
	var number int64
	if err := f.in.Decode(&number); err != nil {
		return err
	}
	s.l.p.NumberFrom(number)
	return f.files.conn.SetDeadline(time.Time{})
}

// bring takes all clients over.
func (f *former) bring(s *server) {
	defer f.close()
	n := 0
	for {
		c, err := f.next()
		switch {
		case errors.Is(err, io.EOF):
			s.log.Info("hot restart completed; the old proxy process has finished transferring clients", "clients", n)
			return
		case err != nil:
			s.log.Warn("hot restart interrupted; the remaining clients stay with the old proxy process", "clients", n, "error", err)
			return
		}
		s.takeOver(c)
		n++
	}
}

// next is a client who belongs to this process now.
func (f *former) next() (*proxy.State, error) {
	c := &proxy.State{}
	err := f.in.Decode(c)
	if err != nil {
		return nil, err
	}
	if c.Files, err = f.files.take(len(c.Files)); err != nil {
		return nil, err
	}
	if _, err = f.files.conn.Write([]byte{1}); err != nil {
		c.Close() // he has stayed there
	}
	return c, err
}
