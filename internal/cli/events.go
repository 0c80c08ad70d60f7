package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"gosentinel/internal/survey"
	"gosentinel/internal/wire/escape"
	"gosentinel/sentinel/status"
)

// rest is how long a lost subscription waits before the next attempt.
const rest = time.Second

func (w *world) events() *cobra.Command {
	var follow bool
	var master string
	c := &cobra.Command{
		Use:   "events",
		Short: "Stream events from all Sentinels",
		Long: "Subscribes to every Sentinel and prints events as they arrive, until interrupted\n" +
			"or until every connection is lost. With --follow it reconnects, and reports the\n" +
			"interval in which events may have been missed.",
		Example: `  # Stream the events of one master
  gosentinel events --master mymaster

  # Record all events as JSON lines, across Sentinel restarts
  gosentinel events --follow -o json >> events.jsonl`,
		Args: arguments(0),
	}
	c.Flags().BoolVar(&follow, "follow", false, "reconnect when a connection is lost")
	c.Flags().StringVar(&master, "master", "", "print only events for the master with this `name`")
	return w.command(c, func(ctx context.Context, s *session, _ []string) error {
		found, err := s.Survey(ctx, s.first, survey.Query{Only: s.reach.only})
		if err != nil {
			return noSentinelError(err)
		}
		p := &eventPrinter{s: s, master: master}
		var wg sync.WaitGroup
		for i := range found.Sentinels {
			address := found.Sentinels[i].Address
			wg.Go(func() { p.listen(ctx, address, follow) })
		}
		wg.Wait()
		if ctx.Err() == nil {
			return noSentinelError(fmt.Errorf("all subscriptions were lost; use --follow to reconnect"))
		}
		return nil
	})
}

// eventPrinter prints the events of several Sentinels, a line each.
type eventPrinter struct {
	s      *session
	master string // "" = all
	mu     sync.Mutex
}

// listen stays with one Sentinel, with follow for as long as ctx does.
func (p *eventPrinter) listen(ctx context.Context, address string, follow bool) {
	var lost time.Time
	for {
		err := p.s.Listen(ctx, address, func() {
			if !lost.IsZero() {
				p.say(fmt.Sprintf("%s: reconnected after %s; events may have been missed", address, time.Since(lost).Round(time.Millisecond)))
				lost = time.Time{}
			}
		}, p.print)
		if err == nil {
			return
		}
		if lost.IsZero() {
			p.say(err.Error())
			lost = time.Now()
		}
		if !follow {
			return
		}
		select {
		case <-time.After(rest):
		case <-ctx.Done():
			return
		}
	}
}

// say tells people, not programs.
func (p *eventPrinter) say(text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.s.cmd.PrintErrln(text)
}

func (p *eventPrinter) print(e survey.Event) {
	if p.master != "" && !isAround(e, p.master) {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	out := p.s.cmd.OutOrStdout()
	if p.s.form.output == "json" {
		_ = json.NewEncoder(out).Encode(map[string]any{"at": status.Moment(e.At.UnixMilli()), "sentinel": escape.Encode(e.Sentinel), "event": e.Name, "payload": escape.Encode(e.Payload)})
		return
	}
	text := fmt.Sprintf("%s  %s  %s %s", p.s.form.clock(e.At, "15:04:05.000"), e.Sentinel, e.Name, e.Payload)
	paint := p.s.painter()
	_, _ = fmt.Fprintln(out, paint.paint(markOf(e.Name), cut(printable(text), paint.width))) // who reads no more has ended the command
}

// markOf is the colour of an event.
func markOf(name string) mark {
	switch {
	case name == "+switch-master" || name == "+promoted-slave" || name == "-sdown" || name == "-odown" || name == "-tilt":
		return fine
	case name == "+sdown" || name == "+odown" || name == "+tilt" || strings.HasPrefix(name, "-failover-abort"):
		return trouble
	}
	return unmarked
}

// isAround reports whether an event is of a master: its payload begins with the master's
// name, or with `master <name>`, or names it behind an @.
func isAround(e survey.Event, master string) bool {
	words := strings.Fields(e.Payload)
	at := slices.Index(words, "@")
	return len(words) > 0 && words[0] == master || len(words) > 1 && words[0] == "master" && words[1] == master ||
		at >= 0 && at+1 < len(words) && words[at+1] == master
}
