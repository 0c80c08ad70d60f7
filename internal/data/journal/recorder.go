package journal

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/data/datafile"
	"gosentinel/internal/rules/timeline"
	"gosentinel/internal/sys/readlimit"
	"gosentinel/internal/sys/safefile"
	"gosentinel/internal/wire/reply"
)

// Recorder turns the samples of one server process into periods. Only one goroutine may use it.
//
// Rule: M-81.
type Recorder struct {
	store   *Store
	began   time.Time
	tracker timeline.Tracker

	current *period  // or nil
	names   []string // the server's names for its parts
	// unconfirmed are the earlier periods since the promotion that a confirmation applies to as well.
	unconfirmed []*period
	// awaitedSince is the first sample during the rewrite with the number awaitedRewrite, if the server
	// has no valid files until that ends.
	awaitedSince   timeline.Instant
	awaitedRewrite string
	// firstOverhead is what aof_current_size counts besides the increments while the base file is firstBase.
	firstBase     string
	firstOverhead int64
}

// NewRecorder returns a Recorder that adds to the store.
func (s *Store) NewRecorder() *Recorder { return &Recorder{store: s, began: time.Now()} }

// generation is the files that a server's manifest lists, with the base file first.
type generation struct {
	names []string
	sizes []int64
	// hasTemporary says that an increment exists which the manifest lists only after a rewrite.
	hasTemporary bool
}

// readGeneration returns no names while the server is replacing the files.
func readGeneration(manifestPath string) (g generation) {
	dir, name := filepath.Split(strings.TrimSuffix(manifestPath, ".manifest"))
	_, err := os.Stat(filepath.Join(dir, "temp-"+name+".incr"))
	g.hasTemporary = err == nil
	text, _ := readlimit.File(manifestPath, datafile.MaxManifestBytes) // without one, there are no names
	manifest, err := datafile.ParseManifest(text)
	if err != nil || manifest.Base == "" || len(manifest.Increments) == 0 {
		return g
	}
	for _, name := range manifest.Parts() {
		info, err := os.Stat(filepath.Join(dir, name))
		if err != nil {
			return g
		}
		g.sizes = append(g.sizes, info.Size())
	}
	g.names = manifest.Parts()
	return g
}

var (
	errOtherFiles = errors.New("the append-only files on disk are not those that the server writes; run BGREWRITEAOF")
	errClock      = errors.New("the clock has been set back, and the server writes no timestamps until it has caught up or restarts")
)

// Sample calls info, which returns nil if the server does not reply, and records the result.
func (r *Recorder) Sample(info func() reply.Fields) error {
	before := readGeneration(r.store.manifest)
	s := timeline.Sample{Asked: time.Since(r.began)}
	s.Info = info()
	s.Replied = time.Since(r.began)
	after := readGeneration(r.store.manifest)
	if s.Info == nil {
		return nil
	}
	r.store.mu.Lock()
	r.store.memory = s.Info.Number("used_memory") - s.Info.Number("mem_total_replication_buffers")
	r.store.mu.Unlock()
	if !r.tracker.Continues(s) {
		r.Interrupt()
	}
	switch {
	case s.Info["aof_enabled"] != "1", s.Info["loading"] != "0", s.Info["aof_last_write_status"] == "err":
		r.Interrupt()
		return nil
	case !slices.Equal(before.names, after.names), s.Info["aof_rewrite_scheduled"] == "1":
		return nil // the next sample shows whether the files have stayed valid
	case s.Info["aof_rewrite_in_progress"] == "1" && after.hasTemporary:
		r.awaitRewrite(s)
		return nil
	}
	position, err := r.position(s, before, after)
	if err != nil || !s.HasCurrentData() {
		r.Interrupt()
		return err
	}
	err = r.record(s, after, position)
	if err != nil {
		r.Interrupt()
		r.store.forgetDeleted()
		return err
	}
	if r.tracker.Unstamped() {
		return errClock
	}
	return nil
}

// Interrupt ends the current period at its latest sample.
func (r *Recorder) Interrupt() {
	if r.current != nil {
		_ = r.current.save(true) // an older record is valid too
	}
	r.current, r.unconfirmed, r.awaitedRewrite = nil, nil, ""
}

// awaitRewrite notes that the next generation will have this sample's time.
func (r *Recorder) awaitRewrite(s timeline.Sample) {
	if r.awaitedRewrite == s.Info["aof_rewrites"] {
		return
	}
	r.Interrupt()
	if s.HasCurrentData() {
		r.awaitedSince, r.awaitedRewrite = s.At(), s.Info["aof_rewrites"]
	}
}

// position returns where the commands that precede a sample end, including those in the server's buffer.
func (r *Recorder) position(s timeline.Sample, before, after generation) (int64, error) {
	if len(after.names) == 0 {
		return 0, errOtherFiles
	}
	reported := s.Info.Number("aof_current_size")
	least, most := sum(before.sizes[1:]), sum(after.sizes[1:])
	// A new server does not count its empty base file, and one that has truncated a torn command still counts that.
	if r.firstBase == "" && least == most {
		r.firstBase, r.firstOverhead = after.names[0], reported-most
	}
	written := reported - after.sizes[0]
	if after.names[0] == r.firstBase {
		written = reported - r.firstOverhead
	}
	if written < least || written > most {
		return 0, errOtherFiles
	}
	return written + s.Info.Number("aof_buffer_length"), nil
}

var incrementNumber = regexp.MustCompile(`\.(\d+)\.incr\.aof$`)

func numberOf(increment string) int {
	match := incrementNumber.FindStringSubmatch(increment)
	if match == nil {
		return 0
	}
	number, _ := strconv.Atoi(match[1]) // a server's number fits
	return number
}

func (r *Recorder) record(s timeline.Sample, g generation, position int64) error {
	if r.current == nil {
		return r.begin(s, g, position)
	}
	// Two rewrites between the samples have deleted an increment that has no link.
	hasMissedFile := numberOf(g.names[1]) > numberOf(r.names[len(r.names)-1])+1
	if !hasMissedFile {
		err := r.extend(s, g, position)
		if err != nil {
			return err
		}
	}
	if g.names[0] == r.names[0] {
		return nil
	}
	if r.current.Master {
		r.unconfirmed = append(r.unconfirmed[max(0, len(r.unconfirmed)-timeline.MaxPeriods):], r.current)
	}
	return r.begin(s, g, position)
}

func (r *Recorder) begin(s timeline.Sample, g generation, position int64) error {
	dir, err := r.store.newDir()
	if err != nil {
		return err
	}
	p := &period{Version: recordVersion, Start: position, BaseBytes: g.sizes[0], dir: dir}
	p.Period = timeline.Period{Master: s.IsMaster(), From: s.At(), Unstamped: r.tracker.Unstamped()}
	hasAwaitedBase := r.awaitedRewrite == s.Info["aof_rewrites"] && s.Info["aof_last_bgrewrite_status"] == "ok"
	if hasAwaitedBase {
		p.From, p.Start = r.awaitedSince, 0
	}
	r.current, r.names, r.awaitedRewrite = p, nil, ""
	err = r.extend(s, g, position)
	if err != nil {
		return errors.Join(err, os.RemoveAll(dir))
	}
	return errors.Join(safefile.OSDisk{}.SyncDir(r.store.dir), safefile.OSDisk{}.SyncDir(filepath.Dir(r.store.dir)))
}

// extend moves the end of the current period to a sample. After a rewrite, the new increments continue the old ones.
func (r *Recorder) extend(s timeline.Sample, g generation, position int64) error {
	p := *r.current
	for k, name := range g.names {
		isLaterBase := k == 0 && len(r.names) > 0
		if isLaterBase || slices.Contains(r.names, name) {
			continue
		}
		err := os.Link(filepath.Join(filepath.Dir(r.store.manifest), name), p.part(len(r.names)))
		if err != nil {
			return err
		}
		r.names = append(r.names, name)
	}
	var replacedBytes int64
	for k := 1; k < slices.Index(r.names, g.names[1]); k++ {
		info, err := os.Stat(p.part(k))
		if err != nil {
			return err
		}
		replacedBytes += info.Size()
	}
	hasNewPart := p.Parts != len(r.names)
	hasNewSecond := p.Until.Second() != s.At().Second()
	p.Until, p.End, p.Parts = s.At(), replacedBytes+position, len(r.names)
	p.SealedBytes = replacedBytes + sum(g.sizes[1:len(g.sizes)-1])
	*r.current = p
	if !hasNewPart && !hasNewSecond {
		return nil
	}
	err := p.save(hasNewPart)
	if err != nil {
		return err
	}
	r.store.put(&p)
	if hasNewPart {
		return safefile.OSDisk{}.SyncDir(p.dir)
	}
	return nil
}

// NeedsConfirmation reports whether a second has ended since the Sentinels last confirmed this master.
func (r *Recorder) NeedsConfirmation() bool {
	return r.current != nil && r.current.Master && r.current.Confirmed.Second() < r.current.Until.Second()
}

// Confirm records that a majority of the Sentinels has named this master since the latest sample.
func (r *Recorder) Confirm() error {
	for _, p := range append(r.unconfirmed, r.current) {
		p.Confirmed = p.Until
		err := p.save(true)
		if errors.Is(err, fs.ErrNotExist) {
			continue // it has expired
		}
		if err != nil {
			return err
		}
		r.store.put(p)
	}
	r.unconfirmed = nil
	return nil
}
