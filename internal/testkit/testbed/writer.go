package testbed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"gosentinel/internal/wire/resp"
)

// WriterOptions configure a Writer.
type WriterOptions struct {
	// Key is the list to which the writer appends. No other client may change it.
	Key string
	// Connect is called at the start and after each failure.
	Connect func() (*Client, error)
	// Pace is the pause after a write, and RetryPace the one after a failure. The defaults are 5 ms and Pace.
	Pace, RetryPace time.Duration
	// FixedRate starts an attempt every Pace instead of pausing after each one. RetryPace is then unused.
	FixedRate bool
	// KeyPerWrite sets a new key for each write, named Key followed by the number, instead of appending to a list.
	KeyPerWrite bool
	// KeepConnection, if set, selects the failures after which the writer does not reconnect.
	KeepConnection func(error) bool
	// Write, if set, replaces the default command. It writes Batch consecutive numbers (one by default)
	// and returns how many were acknowledged, with an error if that is not all of them.
	Write func(c *Client, first int) (acknowledged int, err error)
	Batch int
}

// Attempt is one write, or one failure to connect.
type Attempt struct {
	Number     int // the value that was appended, and the attempt's index
	Begin, End time.Time
	Server     string // the remote address, or "" for a failure to connect
	Err        error  // nil if the write was acknowledged
}

// Refused reports whether the attempt got an error reply.
func (a Attempt) Refused() bool {
	var reply ReplyError
	return errors.As(a.Err, &reply)
}

// Writer is a client that appends increasing numbers to a list, and records which were
// acknowledged. It never repeats a write. Its methods are safe for concurrent use.
type Writer struct {
	WriterOptions
	cancel context.CancelFunc
	done   chan struct{}
	ticks  <-chan time.Time // for FixedRate

	aborted context.Context
	abort   context.CancelFunc

	mu           sync.Mutex
	attempts     []Attempt
	acknowledged []Attempt // the successful attempts, kept separately so that polling is cheap
}

// StartWriter starts a writer, which runs until Stop.
func StartWriter(o WriterOptions) *Writer {
	o.Pace = cmp.Or(o.Pace, 5*time.Millisecond)
	o.RetryPace = cmp.Or(o.RetryPace, o.Pace)
	ctx, cancel := context.WithCancel(context.Background())
	w := &Writer{WriterOptions: o, cancel: cancel, done: make(chan struct{}), ticks: time.Tick(o.Pace)}
	w.aborted, w.abort = context.WithCancel(context.Background())
	if w.Write == nil {
		w.Write = w.writeNumber
	}
	go func() {
		defer close(w.done)
		w.useConnection(ctx)
		for w.rest(ctx, w.RetryPace) {
			w.useConnection(ctx)
		}
	}()
	return w
}

func (w *Writer) rest(ctx context.Context, d time.Duration) bool {
	next := w.ticks
	if !w.FixedRate {
		next = time.After(d)
	}
	select {
	case <-ctx.Done():
	case <-next:
	}
	return ctx.Err() == nil
}

// useConnection writes on one connection until a write fails.
func (w *Writer) useConnection(ctx context.Context) {
	begin := time.Now()
	c, err := w.Connect()
	if err != nil {
		w.record(Attempt{Begin: begin, Err: err})
		return
	}
	defer c.Close()
	release := context.AfterFunc(w.aborted, func() { c.Close() })
	defer release()
	for running := true; running; running = w.rest(ctx, w.Pace) {
		err = w.writeBatch(c)
		usable := err == nil || w.KeepConnection != nil && w.KeepConnection(err)
		if !usable {
			return
		}
	}
}

func (w *Writer) writeBatch(c *Client) error {
	attempt := Attempt{Begin: time.Now(), Server: c.conn.RemoteAddr().String()}
	acknowledged, err := w.Write(c, len(w.Attempts()))
	for range acknowledged {
		w.record(attempt)
	}
	if err == nil {
		return nil
	}
	// The rest of the batch may have been executed, so its numbers must not be reused.
	attempt.Err = err
	for range max(1, w.Batch-acknowledged) {
		w.record(attempt)
	}
	return err
}

func (w *Writer) writeNumber(c *Client, number int) (int, error) {
	command := []string{"RPUSH", w.Key, strconv.Itoa(number)}
	if w.KeyPerWrite {
		command = []string{"SET", w.KeyOf(number), "1"}
	}
	_, err := c.Do(command...)
	if err != nil {
		return 0, err
	}
	return 1, nil
}

// KeyOf returns the key that a write sets under KeyPerWrite.
func (w *Writer) KeyOf(number int) string {
	return w.Key + strconv.Itoa(number)
}

func (w *Writer) record(a Attempt) {
	w.mu.Lock()
	defer w.mu.Unlock()
	a.Number, a.End = len(w.attempts), time.Now()
	w.attempts = append(w.attempts, a)
	if a.Err == nil {
		w.acknowledged = append(w.acknowledged, a)
	}
}

// Stop waits for the write in flight. It may be called again.
func (w *Writer) Stop() {
	w.cancel()
	<-w.done
}

// Abort is like Stop, but closes the connection instead of waiting for a reply.
func (w *Writer) Abort() {
	w.cancel()
	w.abort()
	<-w.done
}

// Attempts returns the finished attempts in order. The caller must not change them.
func (w *Writer) Attempts() []Attempt {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clip(w.attempts)
}

// Acknowledged returns the successful attempts.
func (w *Writer) Acknowledged() []Attempt {
	return slices.Clone(w.AcknowledgedSince(time.Time{}))
}

// AcknowledgedSince returns the writes acknowledged at t or later. The caller must not change them.
func (w *Writer) AcknowledgedSince(t time.Time) []Attempt {
	w.mu.Lock()
	defer w.mu.Unlock()
	first, _ := slices.BinarySearchFunc(w.acknowledged, t, compareEnd)
	return slices.Clip(w.acknowledged[first:])
}

func compareEnd(a Attempt, t time.Time) int {
	return a.End.Compare(t)
}

// Failures returns the failed attempts.
func (w *Writer) Failures() []Attempt {
	return slices.DeleteFunc(slices.Clone(w.Attempts()), func(a Attempt) bool { return a.Err == nil })
}

// AwaitProgress waits until the last n attempts began after the call and were all acknowledged.
func (w *Writer) AwaitProgress(n int, patience time.Duration) error {
	first := len(w.Attempts()) + 1
	return Until(patience, func() error {
		all := w.Attempts()
		for _, a := range slices.Backward(all[max(0, len(all)-n):]) {
			if a.Err != nil {
				return fmt.Errorf("the writer of %s fails: %w", w.Key, a.Err)
			}
		}
		if len(all) < first+n {
			return fmt.Errorf("the writer of %s makes no progress", w.Key)
		}
		return nil
	})
}

// LongestPause returns the longest time without an acknowledgement that overlaps an interval.
func LongestPause(attempts []Attempt, from, to time.Time) time.Duration {
	last, longest := from, time.Duration(0)
	for _, a := range attempts {
		if a.Err != nil || a.End.After(to) {
			continue
		}
		if a.End.After(from) {
			longest = max(longest, a.End.Sub(last))
		}
		last = a.End
	}
	return max(longest, to.Sub(last))
}

// Server runs commands: a Client or a Redis.
type Server interface {
	Do(args ...string) (resp.Value, error)
}

// Lost returns the acknowledged writes that a server lacks. A number that is in the list twice is an error.
func (w *Writer) Lost(server Server) ([]Attempt, error) {
	if w.KeyPerWrite {
		return w.lostKeys(server, w.Acknowledged())
	}
	const page = 10_000
	acknowledged := w.Acknowledged()
	stored := map[string]bool{}
	for first := 0; len(stored) == first; first += page {
		list, err := server.Do("LRANGE", w.Key, strconv.Itoa(first), strconv.Itoa(first+page-1))
		if err != nil {
			return nil, err
		}
		for _, value := range Texts(list) {
			if stored[value] {
				return nil, fmt.Errorf("write %s to %s was executed twice", value, w.Key)
			}
			stored[value] = true
		}
	}
	return slices.DeleteFunc(acknowledged, func(a Attempt) bool { return stored[strconv.Itoa(a.Number)] }), nil
}

func (w *Writer) lostKeys(server Server, acknowledged []Attempt) (lost []Attempt, err error) {
	for page := range slices.Chunk(acknowledged, 1000) {
		command := []string{"MGET"}
		for _, a := range page {
			command = append(command, w.KeyOf(a.Number))
		}
		values, err := server.Do(command...)
		if err != nil {
			return nil, err
		}
		for k, a := range page {
			if values.Elems[k].Str != "1" {
				lost = append(lost, a)
			}
		}
	}
	return lost, nil
}

// Verify checks on a new connection that each acknowledged write is stored exactly once. It retries
// a read that fails, but not one that shows a loss.
func (w *Writer) Verify(patience time.Duration) error {
	var lost []Attempt
	err := Until(patience, func() error {
		c, err := w.Connect()
		if err != nil {
			return err
		}
		defer c.Close()
		lost, err = w.Lost(c)
		return err
	})
	if len(lost) > 0 {
		return fmt.Errorf("%s lacks %d acknowledged writes, the first from %s", w.Key, len(lost), lost[0].End.Format(time.StampMilli))
	}
	return err
}

// Writers is a group of writers with different keys.
type Writers []*Writer

// StartWriters starts n writers, and adds an index to the key of each. They call o's functions concurrently.
func StartWriters(n int, o WriterOptions) (group Writers) {
	prefix := o.Key
	for k := range n {
		o.Key = fmt.Sprintf("%s%d:", prefix, k)
		group = append(group, StartWriter(o))
	}
	return group
}

// Stop stops all writers. It may be called again.
func (group Writers) Stop() {
	for _, w := range group {
		w.cancel()
	}
	for _, w := range group {
		w.Stop()
	}
}

// Count returns the number of acknowledged writes.
func (group Writers) Count() (n int) {
	for _, w := range group {
		n += len(w.AcknowledgedSince(time.Time{}))
	}
	return n
}

// Failures returns the failed attempts of all writers.
func (group Writers) Failures() (failures []Attempt) {
	for _, w := range group {
		failures = append(failures, w.Failures()...)
	}
	return failures
}

// AwaitProgress calls Writer.AwaitProgress on all writers concurrently.
func (group Writers) AwaitProgress(n int, patience time.Duration) error {
	errs := make([]error, len(group))
	var waiting sync.WaitGroup
	for k, w := range group {
		waiting.Go(func() { errs[k] = w.AwaitProgress(n, patience) })
	}
	waiting.Wait()
	return errors.Join(errs...)
}

// Lost returns the acknowledged writes of all writers that a server lacks.
func (group Writers) Lost(server Server) (all []Attempt, err error) {
	for _, w := range group {
		lost, err := w.Lost(server)
		if err != nil {
			return nil, err
		}
		all = append(all, lost...)
	}
	return all, nil
}

// Connector returns a Connect function for an address. The timeout applies to connecting and to each reply.
func Connector(addr string, timeout time.Duration) func() (*Client, error) {
	return func() (*Client, error) {
		c, err := DialTimeout(addr, "", timeout)
		if err != nil {
			return nil, err
		}
		c.Timeout = timeout
		return c, nil
	}
}

// DialMaster connects to the master that a Sentinel names, with a timeout as in Connector.
func DialMaster(sentinel, name string, timeout time.Duration) (*Client, error) {
	c, err := Connector(sentinel, timeout)()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	addr, err := c.Do("SENTINEL", "GET-MASTER-ADDR-BY-NAME", name)
	if err != nil {
		return nil, err
	}
	if len(addr.Elems) != 2 {
		return nil, fmt.Errorf("%s does not monitor %s", sentinel, name)
	}
	return Connector(net.JoinHostPort(addr.Elems[0].Str, addr.Elems[1].Str), timeout)()
}
