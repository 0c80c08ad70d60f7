package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"
)

// writeAndWait runs direct clients that follow every writesPerWait writes with WAIT 1, which
// redis-benchmark cannot do. They send the writes and WAIT together, to save a round trip.
// Like door.ask, it returns writes per second, or one client's median latency in microseconds.
func writeAndWait(addr string, q query, writesPerWait int, duration time.Duration) (float64, error) {
	group := append(bytes.Repeat(encode(q.command...), writesPerWait), encode("WAIT", "1", "0")...)
	request := bytes.Repeat(group, q.pipeline/writesPerWait)
	// WAIT 1 0 returns 1 or 2, so all replies have the same length.
	want := bytes.Repeat(append(bytes.Repeat([]byte("+OK\r\n"), writesPerWait), ":1\r\n"...), q.pipeline/writesPerWait)
	conns := make([]net.Conn, q.clients)
	for k := range conns {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			return 0, err
		}
		defer conn.Close()
		conns[k] = conn
	}
	latencies, errs := make([][]float64, q.clients), make([]error, q.clients)
	var clients sync.WaitGroup
	began := time.Now()
	for k, conn := range conns {
		clients.Go(func() { latencies[k], errs[k] = exchangeUntil(conn, request, want, began.Add(duration)) })
	}
	clients.Wait()
	elapsed, all := time.Since(began), slices.Concat(latencies...)
	if err := errors.Join(errs...); err != nil {
		return 0, fmt.Errorf("%v with WAIT: %w", q, err)
	}
	if q.clients == 1 {
		return quantile(all, 50), nil
	}
	return float64(len(all)*q.pipeline) / elapsed.Seconds(), nil
}

// exchangeUntil sends request at least once, and returns each round trip's time in microseconds.
func exchangeUntil(conn net.Conn, request, want []byte, end time.Time) (latencies []float64, err error) {
	if err := conn.SetDeadline(end.Add(healPatience)); err != nil {
		return nil, err
	}
	got := make([]byte, len(want))
	for sent := time.Now(); len(latencies) == 0 || sent.Before(end); sent = time.Now() {
		if _, err := conn.Write(request); err != nil {
			return nil, err
		}
		if _, err := io.ReadFull(conn, got); err != nil {
			return nil, err
		}
		for k := range got {
			if got[k] != want[k] && (want[k] != '1' || got[k] != '2') {
				return nil, fmt.Errorf("unexpected reply %q", got)
			}
		}
		latencies = append(latencies, float64(time.Since(sent).Nanoseconds())/1000)
	}
	return latencies, nil
}

func encode(words ...string) []byte {
	out := []byte("*" + strconv.Itoa(len(words)) + "\r\n")
	for _, word := range words {
		out = fmt.Appendf(out, "$%d\r\n%s\r\n", len(word), word)
	}
	return out
}
