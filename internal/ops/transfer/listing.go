package transfer

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"gosentinel/internal/data/journal"
	"gosentinel/internal/rules/timeline"
	"gosentinel/internal/wire/syntax"
)

// Listing describes the local server's journal, and the exact times of the others.
//
// Rule: M-86.
type Listing struct {
	Master    string         `json:"master"`
	Server    string         `json:"server"`
	Bytes     int64          `json:"bytes"`
	LimitedBy timeline.Cause `json:"limited_by,omitempty"`
	Periods   []ListedPeriod `json:"periods"`
	Events    []ListedEvent  `json:"events"`
	// Deletions are the newest runs of deletions of matching keys.
	Deletions []DeletionRun `json:"deletions,omitempty"`
	// Omitted counts the older events beyond the limit.
	Omitted  int      `json:"omitted_events,omitempty"`
	Problems []string `json:"problems,omitempty"`
}

// ListedPeriod includes both of its ends.
type ListedPeriod struct {
	From    time.Time        `json:"from"`
	To      time.Time        `json:"to"`
	Server  string           `json:"server"`
	Quality timeline.Quality `json:"quality"`
}

// ListedEvent is a journal.Event.
type ListedEvent struct {
	At       time.Time `json:"at"`
	Database int       `json:"db"`
	Command  string    `json:"command"`
	Key      string    `json:"key,omitempty"`
	Count    int64     `json:"count"`
	// Before is the value of --at for the data just before the first of these commands, or "" if the journal has none.
	Before string `json:"before,omitempty"`
	// Undo is the command that brings back the keys of a flush. If this host cannot, Advice says what to do.
	Undo   string `json:"undo,omitempty"`
	Advice string `json:"advice,omitempty"`
	// IsFlush says that it has changed a whole database.
	IsFlush bool `json:"flush"`
}

// DeletionRun is deletions in consecutive seconds, including both ends.
type DeletionRun struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
	Keys int64     `json:"keys"`
	// Before is that of the first deletion's ListedEvent.
	Before string `json:"before,omitempty"`

	first journal.Event
}

// addDeletion sees every event, because a run can begin before the rows that are listed.
func (l *Listing) addDeletion(e journal.Event, limit int) {
	if e.Command != "DEL" && e.Command != "UNLINK" {
		return
	}
	at, last := e.At.Time(), len(l.Deletions)-1
	if last >= 0 && at.Sub(l.Deletions[last].To).Abs() <= time.Second {
		l.Deletions[last].To = at
		l.Deletions[last].Keys += e.Count
		return
	}
	l.Deletions = append(l.Deletions[max(0, len(l.Deletions)+1-limit):], DeletionRun{From: at, To: at, Keys: e.Count, first: e})
}

// List reads the whole journal, and keeps the newest limit events of each command. Frequent writes then hide no deletion.
func (g *Group) List(ctx context.Context, pattern string, limit int) (Listing, error) {
	local, err := g.reachLocal(ctx)
	if err != nil {
		return Listing{}, err
	}
	reader, err := g.openJournal(local)
	if err != nil {
		return Listing{}, err
	}
	defer reader.Close()
	own := g.journals[local.address]
	l := Listing{Master: g.Name, Server: local.address, Bytes: own.Bytes, LimitedBy: own.LimitedBy, Events: []ListedEvent{}}
	g.Progress("reading the journal")
	byCommand := map[string][]journal.Event{}
	err = reader.Events(ctx, pattern, local.standardNames(ctx, new(atomic.Bool)), func(e journal.Event) {
		l.addDeletion(e, limit)
		events := append(byCommand[e.Command], e)
		if len(events) > limit {
			events = events[1:]
			l.Omitted++
		}
		byCommand[e.Command] = events
	})
	for _, problem := range reader.Unreadable {
		l.Problems = append(l.Problems, problem.Error())
	}
	events := slices.Concat(slices.Collect(maps.Values(byCommand))...)
	slices.SortFunc(events, func(a, b journal.Event) int {
		return cmp.Or(cmp.Compare(a.Sequence, b.Sequence), cmp.Compare(a.Command, b.Command), cmp.Compare(a.Database, b.Database))
	})
	if err == nil && len(events) > 0 {
		err = awaitPosition(ctx, reader, events[len(events)-1])
	}
	periods := reader.Periods()
	l.Periods = g.listPeriods(local.address, periods)
	for _, e := range events {
		before := momentBefore(reader, e)
		listed := ListedEvent{At: e.At.Time(), Database: e.Database, Command: e.Command, Key: e.Key, Count: e.Count, IsFlush: e.IsFlush(), Before: before.position()}
		listed.Undo, listed.Advice = g.undoOf(local.address, periods, e, before, pattern)
		l.Events = append(l.Events, listed)
	}
	for k, run := range l.Deletions {
		l.Deletions[k].Before = momentBefore(reader, run.first).position()
	}
	for _, s := range g.servers {
		if g.journals[s.address].Problem != "" {
			l.Problems = append(l.Problems, "the journal of "+s.address+" is not recording: "+g.journals[s.address].Problem)
		}
	}
	return l, err
}

// awaitPosition waits while the supervisor may still record and confirm a recent event.
func awaitPosition(ctx context.Context, reader *journal.Reader, e journal.Event) error {
	for {
		position, found := reader.PositionOf(e)
		_, quality := position.Locate(reader.Periods())
		if (found && quality != timeline.Unconfirmed) || !(Moment{At: e.At}).awaitRecording(ctx) {
			return nil
		}
		err := reader.Refresh()
		if err != nil {
			return err
		}
	}
}

// momentBefore returns the latest moment before an event. Without a position, that is the previous second.
func momentBefore(reader *journal.Reader, e journal.Event) Moment {
	position, found := reader.PositionOf(e)
	if !found {
		return Moment{At: e.At - 1, Approximate: true}
	}
	return Moment{At: e.At, Before: &position, Approximate: true}
}

func (g *Group) listPeriods(local string, periods []timeline.Period) []ListedPeriod {
	listed := []ListedPeriod{}
	for _, span := range timeline.Spans(periods) {
		listed = append(listed, ListedPeriod{span.First.Time(), span.Last.Time(), local, span.Quality})
	}
	for _, s := range g.servers {
		if s.address == local {
			continue
		}
		for _, span := range g.journals[s.address].Exact {
			listed = append(listed, ListedPeriod{span[0].Time(), span[1].Time(), s.address, timeline.Exact})
		}
	}
	slices.SortStableFunc(listed, func(a, b ListedPeriod) int { return a.From.Compare(b.From) })
	return listed
}

// undoOf returns a command only for a flush, and one that overwrites nothing. For other rows, only the
// operator knows which was the mistake.
func (g *Group) undoOf(local string, periods []timeline.Period, e journal.Event, before Moment, pattern string) (undo, advice string) {
	if e.Command == "SWAPDB" {
		return "", "it has deleted nothing. The same SWAPDB swaps the databases back, together with the writes since"
	}
	if !e.IsFlush() {
		return "", ""
	}
	_, doubt, err := g.judge(local, periods, before)
	if err != nil {
		return "", err.Error()
	}
	undo = fmt.Sprintf("gosentinel restore %s --at %s --keys %s", syntax.ShellWord(g.Name), before, syntax.ShellWord(cmp.Or(pattern, "*")))
	if e.Command == "FLUSHDB" {
		undo += fmt.Sprint(" --db ", e.Database)
	}
	undo += g.CommandOptions
	var notes []string
	if before.Before == nil {
		notes = append(notes, "this host's journal has a gap at the flush, so the command lacks the earlier writes of that second. Another host's journal may have them")
	}
	if doubt != "" {
		undo += " --approximate"
		notes = append(notes, doubt)
		for _, address := range g.exactServers(before.At) {
			if address != local {
				notes = append(notes, "For the exact command, run 'gosentinel journal' on the host of "+address)
			}
		}
	}
	return undo, strings.Join(notes, ". ")
}
