package clients

import (
	"bufio"
	"context"
	"crypto/sha1"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"gosentinel/internal/testkit/testbed"
)

// cli is one redis-cli, which is written commands and answers each with a line.
type cli struct {
	*testbed.Worker
	out *bufio.Scanner
}

// begun is the next redis-cli for w.
func (w atWork) begun(number *int) (*cli, error) {
	*number++
	argv := []string{"sh", "-c", `exec redis-cli --csv --no-auth-warning "$@" 2>&1`, "sh", "-u", w.url()}
	p, err := w.bed.Worker(fmt.Sprint(w.name, "-", *number), argv...)
	if err != nil {
		return nil, err
	}
	return &cli{p, bufio.NewScanner(p)}, nil
}

// errClosed is a closed or refused connection. The replies no longer match the commands then.
var errClosed = errors.New("the connection is closed")

// next is the next line.
func (c *cli) next() (string, error) {
	if !c.out.Scan() {
		return "", fmt.Errorf("%w: redis-cli has ended", errClosed)
	}
	line := c.out.Text()
	switch {
	case strings.HasPrefix(line, `ERROR,"EXECABORT gosentinel: the master changed`):
		return "", errAgain
	case strings.HasPrefix(line, "Error: "), strings.HasPrefix(line, "Could not connect"):
		return "", fmt.Errorf("%w: %s", errClosed, line)
	case strings.HasPrefix(line, "ERROR,"):
		return "", errors.New(line)
	}
	return line, nil
}

// ask gives the last answer to some commands, or the first error when all are answered;
// nothing more is asked on a connection that knows nothing of what was before.
func (c *cli) ask(commands ...string) (last string, first error) {
	for _, command := range commands {
		if _, err := fmt.Fprintln(c, command); err != nil {
			return "", fmt.Errorf("%w: %w", errClosed, err)
		}
		line, err := c.next()
		if first == nil {
			last, first = line, err
		}
		if errors.Is(err, errClosed) {
			return "", err
		}
	}
	return last, first
}

// number is ask for numbers, the last one of an answer.
func (c *cli) number(commands ...string) (int, error) {
	line, err := c.ask(commands...)
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(strings.Trim(line[strings.LastIndexByte(line, ',')+1:], `"`))
}

// both adds one to two numbers at the same time.
func (c *cli) both(one, other string) (int, error) {
	both, err := c.ask("MULTI", "INCR"+one, "INCR"+other, "EXEC")
	if err != nil {
		return 0, err
	}
	first, second, _ := strings.Cut(both, ",")
	if first != second {
		return 0, fmt.Errorf("half a transaction: %s", both)
	}
	return strconv.Atoi(first)
}

// watched increments a number unless another client has changed it meanwhile.
func (c *cli) watched(key string) (int, error) {
	was, err := c.ask("WATCH"+key, "GET"+key)
	if err != nil {
		return 0, err
	}
	n, _ := strconv.Atoi(strings.Trim(was, `"`)) // NULL is 0
	done, err := c.ask("MULTI", "SET"+key+strconv.Itoa(n+1), "EXEC")
	if done == "NULL" {
		err = errAgain
	}
	return n + 1, err
}

func shellJobs(w atWork) {
	count := 0
	connect := func() (*cli, error) { return w.begun(&count) }
	key := func(name string) string { return " " + w.prefix + name + " " }
	// following is for what the server only confirms.
	following := func(command string) turn[*cli] {
		return func(c *cli, last int) (int, error) {
			_, err := c.ask(command + strconv.Itoa(last+1))
			return last + 1, err
		}
	}
	repeat(w, connect, func(c *cli) { c.Kill() }, restarting(w, map[string]turn[*cli]{
		"write": func(c *cli, _ int) (int, error) {
			n, err := c.number("INCR" + key("count"))
			if err == nil {
				_, err = c.ask("SET" + key("copy") + strconv.Itoa(n))
			}
			return n, err
		},
		"multi": func(c *cli, _ int) (int, error) { return c.both(key("one"), key("other")) },
		"watch": func(c *cli, _ int) (int, error) { return c.watched(key("watched")) },
		"script": func(c *cli, _ int) (int, error) { // redis-cli does nothing about NOSCRIPT
			n, err := c.number("EVALSHA " + fmt.Sprintf("%x", sha1.Sum([]byte(increase))) + " 1" + key("scripted"))
			if err != nil && strings.Contains(err.Error(), "NOSCRIPT") {
				n, err = c.number(`EVAL "` + increase + `" 1` + key("scripted"))
			}
			return n, err
		},
		"pipeline": func(c *cli, _ int) (n int, first error) { // as a file that is piped into redis-cli
			if _, err := fmt.Fprint(c, strings.Repeat("INCR"+key("hurried")+"\n", atOnce)); err != nil {
				return 0, err
			}
			for range atOnce {
				line, err := c.next()
				if errors.Is(err, errClosed) {
					return 0, err
				}
				if first == nil {
					first = err
				}
				n, _ = strconv.Atoi(line)
			}
			return n, first
		},
		"push": following("RPUSH" + key("jobs")),
		"pop":  func(c *cli, _ int) (int, error) { return c.number("BLPOP" + key("jobs") + "0") },
		"wait": func(c *cli, _ int) (int, error) {
			_, err := c.ask(fmt.Sprint("BLPOP", key("idle"), popTimeout.Seconds()))
			return 0, err
		},
		"publish": following("PUBLISH" + key("news")),
		"listen": func(*cli, int) (int, error) {
			c, err := connect()
			if err != nil {
				return 0, err
			}
			defer c.Kill()
			defer context.AfterFunc(w, c.Kill)()
			for _, err = c.ask("SUBSCRIBE" + key("news")); err == nil; {
				var line string
				if line, err = c.next(); strings.HasPrefix(line, `"message"`) {
					w.say("listen ok " + strings.Trim(line[strings.LastIndexByte(line, ',')+1:], `"`))
				}
			}
			return 0, err
		},
	}))
}

// restarting starts a job's redis-cli again after it has lost its connection, as a script would.
func restarting(w atWork, jobs map[string]turn[*cli]) map[string]turn[*cli] {
	for job, do := range jobs {
		jobs[job] = func(c *cli, last int) (int, error) {
			n, err := do(c, last)
			if errors.Is(err, errClosed) && w.Err() == nil {
				c.Kill()
				err = errors.Join(err, c.Start())
				c.out = bufio.NewScanner(c)
			}
			return n, err
		}
	}
	return jobs
}
