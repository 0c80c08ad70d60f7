package workload

import (
	"errors"
	"fmt"
	"time"

	"gosentinel/internal/testkit/testbed"
)

// workers is the number of clients that compete for jobs.
const workers = 2

// Application runs the workload continuously: one client writes, and others take jobs from the queue.
type Application struct {
	data     *Data
	producer *testbed.Writer
	clients  testbed.Writers // the producer and the workers
}

// Start starts an application on an empty group. Its clients call connect concurrently, at the start
// and after each failure, and pause for pace after each operation.
func Start(connect func() (*testbed.Client, error), pace time.Duration) *Application {
	d := New()
	start := func(name string, operation func(*testbed.Client) error) *testbed.Writer {
		write := func(c *testbed.Client, _ int) (int, error) {
			err := operation(c)
			if err != nil {
				return 0, err
			}
			return 1, nil
		}
		return testbed.StartWriter(testbed.WriterOptions{Key: name, Connect: connect, Pace: pace, Write: write})
	}
	a := &Application{data: d, producer: start("the workload", d.produce)}
	a.clients = testbed.Writers{a.producer}
	for range workers {
		a.clients = append(a.clients, start("the job queue", d.awaitJob))
	}
	return a
}

func (d *Data) awaitJob(c *testbed.Client) error {
	if !d.draining() {
		return nil
	}
	return d.work(c, "BLMOVE", d.hashTag+queueKey, d.hashTag+processingKey, "RIGHT", "LEFT", blockSeconds)
}

// Stop waits for the operations in flight. It may be called again.
func (a *Application) Stop() { a.clients.Stop() }

// AwaitProgress waits until n more writes in a row are acknowledged.
func (a *Application) AwaitProgress(n int, patience time.Duration) error {
	return a.producer.AwaitProgress(n, patience)
}

// AwaitFinishedJob waits until a worker has finished a job. Verify alone would accept workers that always fail.
func (a *Application) AwaitFinishedJob(patience time.Duration) error {
	return testbed.Until(patience, func() error {
		for it, version := range a.data.Checkpoint() {
			if it.kind == job && version == finished {
				return nil
			}
		}
		return errors.New("no worker has finished a job")
	})
}

// Verify is Data.Verify on a connection of the application.
func (a *Application) Verify(patience time.Duration) error {
	return a.data.Verify(a.producer.Connect, patience)
}

// EverysecLoss is the documented loss from a power cut of all hosts with appendfsync everysec.
const EverysecLoss = 2 * time.Second

// Checkpoint returns the present state.
func (a *Application) Checkpoint() Checkpoint { return a.data.Checkpoint() }

// VerifyUpTo is Verify for a group that may have lost the writes after a checkpoint. The application
// cannot continue after such a loss, so stop it before the group serves again.
func (a *Application) VerifyUpTo(durable Checkpoint, patience time.Duration) error {
	return a.data.verify(a.producer.Connect, func() Checkpoint { return durable }, patience)
}

// Report is what the clients have seen in a period.
type Report struct {
	Writes       int           // acknowledged
	Errors       int           // error replies, broken connections and failures to connect
	LongestPause time.Duration // without an acknowledged write
}

func (r Report) String() string {
	return fmt.Sprintf("longest pause %d ms; %d writes; %d errors", r.LongestPause.Milliseconds(), r.Writes, r.Errors)
}

// Since reports on the period from begin until now.
func (a *Application) Since(begin time.Time) Report {
	r := Report{
		Writes:       len(a.producer.AcknowledgedSince(begin)),
		LongestPause: testbed.LongestPause(a.producer.Attempts(), begin, time.Now()),
	}
	for _, failure := range a.clients.Failures() {
		if failure.End.After(begin) {
			r.Errors++
		}
	}
	return r
}

// LargeDataSet returns server directives with which each key takes perKey to save and to load, so that
// a few keys behave like gigabytes. The server replies to clients while it loads, as it would then,
// except for Redis 6.2, which lacks that setting.
func LargeDataSet(release testbed.Release, perKey time.Duration) []string {
	lines := []string{
		fmt.Sprint("key-load-delay ", perKey.Microseconds()),
		fmt.Sprint("rdb-key-save-delay ", perKey.Microseconds()),
	}
	if release.Is("redis-6.2") {
		return lines
	}
	return append(lines, "loading-process-events-interval-bytes 1024")
}
