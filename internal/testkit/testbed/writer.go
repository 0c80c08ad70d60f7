package testbed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"gosentinel/internal/resp"
)

// WriterOptions configure a Writer.
type WriterOptions struct {
	// Key is the list to which the writer appends. No other client may change it.
	Key string
	// Connect is called at the start and after each failure.
	Connect func() (*Client, error)
	// Pace is the pause after a write, and RetryPace the one after a failure. The defaults are 5 ms and Pace.
	Pace, RetryPace time.Duration
}

// Attempt is one write, or one failure to connect.
type Attempt struct {
	Number     int // the value that was appended, and the attempt's index
	Begin, End time.Time
	Err        error // nil if the write was acknowledged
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

	mu       sync.Mutex
	attempts []Attempt
}

// StartWriter starts a writer, which runs until Stop.
func StartWriter(o WriterOptions) *Writer {
	o.Pace = cmp.Or(o.Pace, 5*time.Millisecond)
	o.RetryPace = cmp.Or(o.RetryPace, o.Pace)
	ctx, cancel := context.WithCancel(context.Background())
	w := &Writer{WriterOptions: o, cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(w.done)
		w.useConnection(ctx)
		for rest(ctx, w.RetryPace) {
			w.useConnection(ctx)
		}
	}()
	return w
}

func rest(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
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
	for {
		err = w.write(c)
		if err != nil || !rest(ctx, w.Pace) {
			return
		}
	}
}

func (w *Writer) write(c *Client) error {
	begin := time.Now()
	_, err := c.Do("RPUSH", w.Key, strconv.Itoa(len(w.Attempts())))
	w.record(Attempt{Begin: begin, Err: err})
	return err
}

func (w *Writer) record(a Attempt) {
	w.mu.Lock()
	defer w.mu.Unlock()
	a.Number, a.End = len(w.attempts), time.Now()
	w.attempts = append(w.attempts, a)
}

// Stop waits for the write in flight. It may be called again.
func (w *Writer) Stop() {
	w.cancel()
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
	return slices.DeleteFunc(slices.Clone(w.Attempts()), func(a Attempt) bool { return a.Err != nil })
}

// Failures returns the other attempts.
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

// Lost returns the acknowledged writes that a server lacks. A write that it has twice is an error.
func (w *Writer) Lost(server Server) ([]Attempt, error) {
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
