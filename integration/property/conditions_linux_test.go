package property

import (
	"errors"
	"strings"
	"time"

	"gosentinel/integration/netns"
	"gosentinel/internal/testkit/testbed"
)

// condition lasts for a whole event. None of them excuses a pause, so the samples do not record them.
type condition struct {
	name  string
	begin func(*group) (end func())
}

var conditions = []condition{
	{"", func(*group) func() { return func() {} }},
	{"dns-silent", func(g *group) func() { return g.breakDNS(netns.DNSSilent) }},
	{"dns-refused", func(g *group) func() { return g.breakDNS(netns.DNSRefusing) }},
	{"command-errors", func(g *group) func() {
		return g.keepFailing(
			failure{"WRONGTYPE", [][]string{{"SET", "text", "a"}, {"LPUSH", "text", "b"}}},
			failure{"not an integer", [][]string{{"SET", "text", "a"}, {"INCR", "text"}}},
			failure{"unknown command", [][]string{{"NO-SUCH-COMMAND"}}},
			failure{"NOPERM", [][]string{{"FLUSHALL"}}},
			// These two fail after a write, which is replicated.
			failure{"WRONGTYPE", [][]string{{"MULTI"}, {"SET", "text", "a"}, {"LPUSH", "text", "b"}, {"EXEC"}}},
			failure{"WRONGTYPE", [][]string{{"EVAL", "redis.call('SET', KEYS[1], 'a') return redis.call('LPUSH', KEYS[1], 'b')", "1", "text"}}},
		)
	}},
	{"module-errors", func(g *group) func() {
		return g.keepFailing(failure{"the filter is full", [][]string{{"FILTER.ADD", "visitors"}}})
	}},
}

func (g *group) breakDNS(mode netns.DNSMode) (restore func()) {
	g.DNS.SetMode(mode)
	return func() { g.DNS.SetMode(netns.DNSWorking) }
}

// failure is a series of commands of which the last one gets an error reply.
type failure struct {
	reply    string // a part of it
	commands [][]string
}

// provoke returns nil if the commands have failed as intended.
func (f failure) provoke(c *testbed.Client) error {
	last := len(f.commands) - 1
	for _, command := range f.commands[:last] {
		_, err := c.Do(command...)
		if err != nil {
			return err
		}
	}
	v, err := c.Do(f.commands[last]...)
	if err == nil {
		err = errors.New("the reply is " + strings.Join(testbed.Texts(v), " ")) // that of EXEC contains the error
	}
	if strings.Contains(err.Error(), f.reply) {
		return nil
	}
	return err
}

// keepFailing starts another application whose commands fail, and returns the function that stops it.
func (g *group) keepFailing(failures ...failure) (stop func()) {
	connections := 0
	w := testbed.StartWriter(testbed.WriterOptions{
		Pace: 200 * time.Millisecond,
		Connect: func() (*testbed.Client, error) {
			connections++
			h := g.Hosts[connections%hosts]
			return h.Dial(h.ProxyAddr, "app", clientTimeout)
		},
		Write: func(c *testbed.Client, _ int) (int, error) {
			for _, f := range failures {
				err := f.provoke(c)
				if err != nil {
					return 0, err
				}
			}
			return 1, nil
		},
	})
	g.t.Cleanup(w.Abort)
	if !poll(verdictAfter, func() bool { return len(w.Acknowledged()) > 0 }) {
		g.t.Errorf("the failing commands do not get their error replies: %v", w.Failures()[0].Err)
	}
	return w.Abort
}
