// Command paths prints which files of the program a PING, a SENTINEL SET and a
// line of sentinel.conf pass through.
//
// It runs the daemon, built with `go build -cover -covermode=atomic`, with many
// of each and with none: a file is on the path of what has some of its code run
// that much more often.
package main

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/testkit/testbed"
)

// many is how many there are of each, and far more than what two runs of some
// seconds differ by besides.
const many = 1000

func main() {
	sentinel := flag.String("sentinel", "bin/covered", "the daemon, built to count")
	flag.Parse()
	if err := run(testbed.Find(*sentinel)); err != nil {
		fmt.Fprintln(os.Stderr, "paths:", err)
		os.Exit(1)
	}
}

func run(programs testbed.Programs) error {
	without, err := counts(programs, 0, 0)
	if err != nil {
		return err
	}
	for _, way := range []struct {
		name    string
		lines   int
		times   int
		request []string
	}{
		{"a PING", 0, many, []string{"PING"}},
		{"a SENTINEL SET", 0, many, []string{"SENTINEL", "SET", "m", "down-after-milliseconds", "5000"}},
		{"a line of sentinel.conf", many, 0, nil},
	} {
		with, err := counts(programs, way.lines, way.times, way.request...)
		if err != nil {
			return err
		}
		files := map[string]bool{}
		for block, n := range with {
			if file, _, _ := strings.Cut(block, ":"); n-without[block] > many/2 {
				files[strings.TrimPrefix(file, "gosentinel/")] = true
			}
		}
		fmt.Printf("%s passes through %d files: %s\n", way.name, len(files), strings.Join(slices.Sorted(maps.Keys(files)), " "))
	}
	return nil
}

// counts runs the daemon on a file with so many lines more, sends it a request so
// many times, and tells how often each block of its code ran.
func counts(programs testbed.Programs, lines, times int, request ...string) (blocks map[string]int, err error) {
	bed, err := testbed.New(programs)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, bed.Close()) }()
	data := filepath.Join(bed.Dir, "counts")
	if err := errors.Join(os.Mkdir(data, 0o700), os.Setenv("GOCOVERDIR", data)); err != nil {
		return nil, err
	}
	s, err := bed.Sentinel("sentinel", testbed.SentinelOptions{
		Lines: append([]string{"sentinel monitor m 127.0.0.1 1 1"}, slices.Repeat([]string{"sentinel down-after-milliseconds m 5000"}, lines)...),
	})
	if err != nil {
		return nil, err
	}
	c, err := s.Dial()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	for range times {
		if _, err := c.Do(request...); err != nil {
			return nil, err
		}
	}
	if !s.Stop(time.Minute) {
		return nil, errors.New("the daemon did not end, and so told nothing")
	}
	text := filepath.Join(bed.Dir, "counts.txt")
	if out, err := exec.Command("go", "tool", "covdata", "textfmt", "-i", data, "-o", text).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("%w: %s", err, out)
	}
	return read(text)
}

// read reads lines of `file:from,to statements times`.
func read(path string) (map[string]int, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	blocks := map[string]int{}
	for line := range strings.Lines(string(text)) {
		var block string
		var statements, times int
		if _, err := fmt.Sscan(line, &block, &statements, &times); err == nil {
			blocks[block] = times
		}
	}
	return blocks, nil
}
