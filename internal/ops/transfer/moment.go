package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"gosentinel/internal/data/journal"
	"gosentinel/internal/rules/timeline"
	"gosentinel/internal/wire/syntax"
)

// This file reads one moment from the local server's journal.
//
// Rule: M-83.

// Moment selects the end of a second of the journal, or the point before a command.
type Moment struct {
	At timeline.Second
	// Before is a command of that second, or nil.
	Before *timeline.Position
	// Approximate accepts files that are not known to be those of the group's master.
	Approximate bool
}

// String is the value of --at.
func (m Moment) String() string { return cmp.Or(m.position(), m.At.String()) }

// position is "" for a whole second.
func (m Moment) position() string {
	if m.Before == nil {
		return ""
	}
	return m.Before.String()
}

func (m Moment) locate(periods []timeline.Period) (index int, quality timeline.Quality) {
	if m.Before != nil {
		return m.Before.Locate(periods)
	}
	return timeline.Locate(periods, m.At)
}

// fileLabel tells apart the backups of one second.
func (m Moment) fileLabel() string {
	if m.Before != nil {
		return fmt.Sprintf("-before-%d-at", m.Before.Offset)
	}
	return "-at"
}

// Provenance is the part of a result that describes its Moment.
type Provenance struct {
	At time.Time `json:"at,omitzero"`
	// Before is the position of the first command of that second that the data lacks, or "" if it has them all.
	Before string `json:"before,omitempty"`
	// Approximate says why the data may differ from that of the group, or is "".
	Approximate string `json:"approximate,omitempty"`
}

// recordingDelay covers a second, its confirmation, and a server that postpones its writes for two more.
const recordingDelay = 6 * time.Second

// repetition completes "repeat the command". An age would mean a later second by then. m may be nil.
func (m *Moment) repetition() string {
	if m == nil {
		return ""
	}
	return " with --at " + m.String()
}

// awaitRecording pauses and returns true if the second is so recent that another attempt may succeed.
func (m Moment) awaitRecording(ctx context.Context) bool {
	return time.Since(m.At.Time()) < recordingDelay && sleep(ctx, slowPoll) == nil
}

func (l *localServer) manifestPath() string {
	return filepath.Join(pathOf(l.config, "appenddirname"), l.config["appendfilename"]+".manifest")
}

// reachLocal finds the local server even if others are down.
func (g *Group) reachLocal(ctx context.Context) (*localServer, error) {
	candidates := slices.DeleteFunc(slices.Clone(g.servers), func(s *server) bool { return !s.hasLocalIP() })
	if len(candidates) == 0 {
		candidates = slices.Clone(g.servers)
	}
	failures := make([]error, len(candidates))
	var probes sync.WaitGroup
	for k, s := range candidates {
		probes.Go(func() { failures[k] = explainLogin(s.probe(ctx)) })
	}
	probes.Wait()
	running := slices.DeleteFunc(candidates, func(s *server) bool { return s.info["run_id"] == "" })
	if len(running) == 0 {
		return nil, errors.New("this host's server must be running: " + oneLine(failures))
	}
	return findLocal(ctx, running)
}

func (g *Group) openJournal(l *localServer) (*journal.Reader, error) {
	reader, err := journal.Open(journal.Dir(l.manifestPath()))
	switch {
	case !errors.Is(err, fs.ErrNotExist):
		return reader, err
	case g.journals[l.address].Problem != "":
		return nil, fmt.Errorf("%s has no journal: %s", l.address, g.journals[l.address].Problem)
	}
	return nil, fmt.Errorf(`%s has no journal; see "Turn the journal on" in the backup guide`, l.address)
}

// exactServers returns the servers that have reported themselves as the confirmed master at a second.
func (g *Group) exactServers(at timeline.Second) []string {
	all := slices.Sorted(maps.Keys(g.journals))
	return slices.DeleteFunc(all, func(address string) bool { return !g.journals[address].IsExactAt(at) })
}

// preferJournalOf waits for a recent second to be reported, and returns the local server that has it, if a host runs several.
func (g *Group) preferJournalOf(ctx context.Context, m *Moment, local *localServer) *localServer {
	if m == nil {
		return local
	}
	for len(g.journals) > 0 && len(g.exactServers(m.At)) == 0 && m.awaitRecording(ctx) {
		_, _ = g.readServers(ctx) // the earlier summaries stay
	}
	if g.hasMoment(local, *m) {
		return local
	}
	for _, s := range g.servers {
		if !s.hasLocalIP() || (m.Before == nil && !g.journals[s.address].IsExactAt(m.At)) {
			continue
		}
		candidate, err := findLocal(ctx, []*server{s})
		if err == nil && g.hasMoment(candidate, *m) {
			return candidate
		}
	}
	return local
}

// hasMoment reports whether a server has the exact second, or the command, which only one journal can have.
func (g *Group) hasMoment(l *localServer, m Moment) bool {
	if m.Before == nil {
		return g.journals[l.address].IsExactAt(m.At)
	}
	reader, err := g.openJournal(l)
	if err != nil {
		return false
	}
	defer reader.Close()
	_, quality := m.locate(reader.Periods())
	return quality != timeline.Missing
}

// judge returns the period of a moment, and why its data may not be the group's.
func (g *Group) judge(local string, periods []timeline.Period, m Moment) (index int, doubt string, err error) {
	index, quality := m.locate(periods)
	others := strings.Join(slices.DeleteFunc(g.exactServers(m.At), func(address string) bool { return address == local }), " or ")
	advice := "No other server reports that second as exact, but a replica may have it for --approximate; 'gosentinel journal " + syntax.ShellWord(g.Name) + "' lists the times that can be restored"
	if others != "" {
		advice = "For the exact data, run the command on the host of " + others
	}
	if others != "" && m.Before != nil {
		advice = "For the exact data, take the position from 'gosentinel journal' on the host of " + others
	}
	switch {
	case quality == timeline.Missing && m.Before != nil:
		return 0, "", fmt.Errorf("the journal of %s does not have the position %s. A position is valid only on the host that has printed it, "+
			"until it expires. Run the command there (the master then: %s), or take this host's position from 'gosentinel journal %s'",
			local, m, cmp.Or(strings.Join(g.exactServers(m.At), " or "), "unknown"), syntax.ShellWord(g.Name))
	case quality == timeline.Missing:
		return 0, "", fmt.Errorf("the journal of %s does not have %s%s. %s", local, m.At, nearest(periods, m.At), advice)
	case quality == timeline.Ambiguous:
		return 0, "", fmt.Errorf("%s is ambiguous, because the clock of %s was set back%s. %s", m.At, local, nearest(periods, m.At), advice)
	case quality == timeline.Replica:
		doubt = fmt.Sprintf("%s was a replica at %s, so its copy may lack the last writes or follow another clock", local, m.At)
	case quality == timeline.Unconfirmed:
		doubt = fmt.Sprintf("the Sentinels did not confirm %s as the master at %s, so its copy may have writes that a failover has discarded", local, m.At)
	case others != "" && m.Before == nil: // a position depends on no other clock
		doubt = fmt.Sprintf("%s is ambiguous, because both %s and %s were the master then by their own clocks", m.At, local, others)
		advice = "Choose a time further from that failover"
	}
	if doubt != "" && !m.Approximate {
		return 0, "", fmt.Errorf("%s. %s. To use this host's copy anyway, add --approximate", doubt, advice)
	}
	return index, doubt, nil
}

// nearest names the seconds around a gap.
func nearest(periods []timeline.Period, at timeline.Second) string {
	var before, after string
	for _, span := range timeline.Spans(periods) {
		switch {
		case span.Quality == timeline.Ambiguous:
		case span.Last < at:
			before = "; its last second before that is " + span.Last.String() + " (" + string(span.Quality) + ")"
		case after == "":
			after = "; its first second after that is " + span.First.String() + " (" + string(span.Quality) + ")"
		}
	}
	return before + after
}

func (g *Group) cut(local *localServer, m Moment) (*journal.Moment, string, error) {
	reader, err := g.openJournal(local)
	if err != nil {
		return nil, "", err
	}
	defer reader.Close()
	for _, problem := range reader.Unreadable {
		g.Notice("Warning: " + problem.Error())
	}
	index, doubt, err := g.judge(local.address, reader.Periods(), m)
	if err != nil {
		return nil, "", err
	}
	if m.Before != nil {
		moment, err := reader.CutBefore(index, *m.Before)
		return moment, doubt, err
	}
	moment, err := reader.Cut(index, m.At)
	return moment, doubt, err
}

// spoolMoment writes a moment to the spool as an append-only file.
func (g *Group) spoolMoment(ctx context.Context, local *localServer, s *spool, m Moment) error {
	g.Progress("reading the journal")
	moment, doubt, err := g.cut(local, m)
	for err != nil && m.awaitRecording(ctx) {
		moment, doubt, err = g.cut(local, m)
	}
	if err != nil {
		return err
	}
	defer moment.Close()
	if doubt != "" {
		g.Notice("Warning: the data is approximate: " + doubt + ".")
	}
	s.contents = contents{hasChecksum: true, hasCommands: true, provenance: Provenance{m.At.Time(), m.position(), doubt}}
	return s.fill(local, &meter{show: g.Progress, what: "read"}, func(out io.Writer) error {
		base, commands := moment.Open()
		buffer := make([]byte, copyBuffer)
		size, err := io.CopyBuffer(out, base, buffer)
		if err != nil {
			return err
		}
		// With aof-use-rdb-preamble no, the base file has commands too.
		head := make([]byte, headerBytes)
		_, _ = s.file.ReadAt(head, 0)  // that file can be empty
		if !commandStart.Match(head) { // the server judges the format of a snapshot
			s.commandsAt = size
		}
		_, err = io.CopyBuffer(out, struct{ io.Reader }{commands}, buffer) // its WriteTo would ignore the buffer
		return err
	})
}

// backUpMoment converts a moment into a snapshot. It needs no master.
func (g *Group) backUpMoment(ctx context.Context, out *snapshotWriter, b *Backup) error {
	local, err := g.reachLocal(ctx)
	if err != nil {
		return err
	}
	local = g.preferJournalOf(ctx, g.Moment, local)
	s, err := g.stage(ctx, local, &Input{})
	if err != nil {
		return err
	}
	defer s.close()
	b.Server, b.Provenance = local.address, s.provenance
	err = s.withLoaded(ctx, s.convert)
	if err != nil {
		return err
	}
	out.source = s.temporary.info
	s.unload()
	_, err = io.CopyBuffer(out, s.from(0), make([]byte, copyBuffer))
	return err
}
