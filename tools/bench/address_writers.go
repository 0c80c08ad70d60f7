package main

import (
	"fmt"
	"time"

	"gosentinel/internal/testkit/testbed"
)

const (
	// writersEach is how many clients write through each way.
	writersEach = 4
	// writePace is the pause between one client's writes, and retryPace the pause before it
	// reconnects.
	writePace, retryPace = 2 * time.Millisecond, 50 * time.Millisecond
	// writePatience is how long a client waits for a connection, and for an answer.
	writePatience = 5 * time.Second
	// steadyWrites of each client in a row show that it is served.
	steadyWrites = 50
)

// notice is what one client observed during an interval.
type notice struct {
	gap    time.Duration // the longest between two acknowledgements
	errors int           // error replies, and new connections that served no write
	cuts   int           // connections that closed or timed out after serving writes
}

func endedWithin(a testbed.Attempt, from, to time.Time) bool {
	return a.End.After(from) && !a.End.After(to)
}

func noticed(attempts []testbed.Attempt, from, to time.Time) notice {
	n := notice{gap: testbed.LongestPause(attempts, from, to)}
	for k, a := range attempts {
		if a.Err == nil || !endedWithin(a, from, to) {
			continue
		}
		hadServed := k > 0 && attempts[k-1].Err == nil
		if hadServed && !a.Refused() {
			n.cuts++
		} else {
			n.errors++
		}
	}
	return n
}

func startWriters(d *door) testbed.Writers {
	return testbed.StartWriters(writersEach, testbed.WriterOptions{
		Key:         fmt.Sprintf("%d.", d.way),
		KeyPerWrite: true,
		Connect:     testbed.Connector(d.addr(), writePatience),
		Pace:        writePace,
		RetryPace:   retryPace,
	})
}
