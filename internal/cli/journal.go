package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/ops/transfer"
	"gosentinel/internal/rules/timeline"
)

const noClusterJournal = "which has no journal; restore a backup instead"

var errEmptyPattern = errors.New("--keys is empty; --keys '*' selects all")

// registerMoment adds --at, and returns the check that reads it.
func (o *transferCommand) registerMoment(c *cobra.Command) cobra.PositionalArgs {
	at := c.Flags().String("at", "", "use the journal's data at this `time`: the end of an RFC 3339 or local second, an age such as 10m, or a position that journal prints")
	approximate := c.Flags().Bool("approximate", false, "with --at, accept this host's copy even if it was not the confirmed master then")
	return func(c *cobra.Command, _ []string) error {
		if !c.Flags().Changed("at") {
			if *approximate {
				return errors.New("--approximate needs --at")
			}
			return nil
		}
		applyUTC(c)
		moment, err := parseMoment(*at)
		if err != nil {
			return fmt.Errorf("--at %q: %w", *at, err)
		}
		moment.Approximate = *approximate
		o.moment, o.noCluster = &moment, noClusterJournal
		return nil
	}
}

// applyUTC must precede any goroutine.
func applyUTC(c *cobra.Command) {
	utc, _ := c.Flags().GetBool("utc") // every command has it
	if utc {
		time.Local = time.UTC
	}
}

func parseMoment(text string) (transfer.Moment, error) {
	if strings.Contains(text, "/") {
		position, err := timeline.ParsePosition(strings.TrimSpace(text), time.Now())
		return transfer.Moment{At: position.At, Before: &position}, err
	}
	second, err := parseSecond(text)
	return transfer.Moment{At: second}, err
}

// parseSecond refuses a local time if Go has fallen back on UTC, as it does for a TZ such as CET-1 or a typo.
func parseSecond(text string) (timeline.Second, error) {
	now, zone := time.Now(), strings.TrimPrefix(os.Getenv("TZ"), ":")
	second, err := timeline.ParseTime(text, now)
	isZoneKnown := zone == "" || zone == "UTC" || time.Local == time.UTC || time.Local.String() != "UTC"
	if err != nil || isZoneKnown {
		return second, err
	}
	elsewhere, _ := timeline.ParseTime(text, now.In(time.FixedZone("", 1))) // an error differs too
	if elsewhere != second {
		return 0, fmt.Errorf("TZ=%s is not the name of a known zone; add an offset such as +01:00", zone)
	}
	return second, nil
}

func momentText(p transfer.Provenance) []string {
	switch {
	case p.At.IsZero():
		return nil
	case p.Approximate != "":
		return []string{"The source was an approximate copy of " + cmp.Or(p.Before, p.At.Format(time.RFC3339)) + "."}
	case p.Before != "":
		return []string{"The source was the journal up to the command at " + p.Before + ", which was left out."}
	}
	return []string{"The source was the journal up to " + p.At.Format(time.RFC3339) + ", including that whole second."}
}

// Rule: M-86.
func (w *world) journal() *cobra.Command {
	o := transferCommand{noCluster: noClusterJournal}
	c := &cobra.Command{
		Use:   "journal MASTER",
		Short: "Show the times that can be restored, and past flushes",
		Long: "Lists the seconds that 'restore --at' and 'backup --at' accept, and their hosts.\n" +
			"It also lists the flushes in this host's journal, with the command that brings\n" +
			"their keys back. Run it on the host of one of the servers.",
		Example: "  gosentinel journal mymaster\n  gosentinel journal mymaster --keys 'cart:*'",
	}
	pattern := c.Flags().String("keys", "", "also list the commands on keys that match this `pattern`, as in SCAN")
	limit := c.Flags().Int("limit", 20, "list the newest `N` rows for each command")
	o.directServer = func(group string) string {
		if o.noSentinel == nil {
			return ""
		}
		return installedServer(c, group)
	}
	c.Args = cobra.MatchAll(arguments(0, "MASTER"), func(c *cobra.Command, _ []string) error {
		const maxLimit = 100_000 // more than the seconds of a day
		switch {
		case c.Flags().Changed("keys") && *pattern == "":
			return errEmptyPattern
		case *limit < 1 || *limit > maxLimit:
			return fmt.Errorf("--limit must be from 1 to %d", maxLimit)
		}
		return nil
	})
	return o.command(w, c, func(ctx context.Context, g *transfer.Group, _ []string) (any, []string, error) {
		l, err := g.List(ctx, *pattern, *limit)
		return l, append(periodLines(l), eventLines(l, *pattern)...), err
	})
}

var qualityTexts = map[timeline.Quality]string{
	timeline.Exact:       "exact",
	timeline.Replica:     "approximate: replica",
	timeline.Unconfirmed: "approximate: unconfirmed master",
	timeline.Ambiguous:   "none: the clock was set back",
}

// plainLines lays a table out at its full width.
func plainLines(t *table) []string {
	var text strings.Builder
	_ = painter{headers: true}.write(&text, t) // a Builder does not fail
	return strings.Split(text.String(), "\n")
}

func periodLines(l transfer.Listing) []string {
	heading := fmt.Sprintf("The journal of %s keeps %s besides the server's own files.", l.Server, transfer.Megabytes(l.Bytes))
	if l.LimitedBy != "" {
		heading += " It is limited by " + string(l.LimitedBy) + "."
	}
	lines := []string{heading}
	for _, problem := range l.Problems {
		lines = append(lines, "Warning: "+problem)
	}
	t := &table{names: []string{"FROM", "TO", "SERVER", "DATA"}}
	for _, p := range l.Periods {
		t.add(unmarked, p.From.Format(time.RFC3339), p.To.Format(time.RFC3339), p.Server, qualityTexts[p.Quality])
	}
	return append(append(lines, ""), plainLines(t)...)
}

func eventLines(l transfer.Listing, pattern string) []string {
	switch {
	case len(l.Events) > 0:
	case pattern == "":
		return []string{"This host's journal has no flush. To find other changes, add --keys PATTERN."}
	default:
		return []string{"This host's journal has no flush, and no command on a matching key."}
	}
	t := &table{names: []string{"TIME", ">DB", "COMMAND", ">COUNT", "FIRST KEY"}}
	if pattern != "" {
		t.names = append(t.names, "POSITION")
	}
	var notes []string
	if l.Omitted > 0 {
		notes = append(notes, "Not shown: "+plural.Count(l.Omitted, "older row")+". Raise --limit or narrow --keys.")
	}
	for _, e := range l.Events {
		at := e.At.Format(time.RFC3339)
		cells := []string{at, strconv.Itoa(e.Database), e.Command, strconv.FormatInt(e.Count, 10), e.Key, atBefore(e.Before, e.At)}
		t.add(unmarked, cells[:len(t.names)]...)
		if !e.IsFlush {
			continue
		}
		if e.Undo == "" {
			notes = append(notes, "About the "+e.Command+" at "+at+": "+e.Advice+".")
			continue
		}
		notes = append(notes, "To bring back the keys of the "+e.Command+" at "+at+", and keep all later writes:", "  "+e.Undo)
		if e.Advice != "" {
			notes = append(notes, "  Note: "+e.Advice+".")
		}
	}
	hasKeyRow := slices.ContainsFunc(l.Events, func(e transfer.ListedEvent) bool { return !e.IsFlush })
	switch {
	case hasKeyRow:
		notes = append(notes, deletionLines(l.Deletions)...)
	case pattern != "":
		notes = append(notes, "No command in this host's journal names a matching key. Check the pattern.")
	}
	return append(plainLines(t), notes...)
}

// atBefore returns the value of --at that precedes a command. In a gap of the journal, that is the previous second.
func atBefore(position string, at time.Time) string {
	return cmp.Or(position, at.Add(-time.Second).Format(time.RFC3339))
}

func deletionLines(runs []transfer.DeletionRun) []string {
	const advice = "Find the first row of the mistake, and give restore its position as --at, with the same --keys, on this host."
	if len(runs) == 0 {
		return []string{advice}
	}
	t := &table{names: []string{"DELETIONS BEGAN", "ENDED", ">KEYS", "POSITION"}}
	for _, r := range runs {
		t.add(unmarked, r.From.Format(time.RFC3339), r.To.Format(time.RFC3339), strconv.FormatInt(r.Keys, 10), atBefore(r.Before, r.From))
	}
	return append(plainLines(t), advice, "A slow deletion can span several of these rows. Expiries and evictions appear as deletions too.")
}
