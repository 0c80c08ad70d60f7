package transfer

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"gosentinel/cluster"
	"gosentinel/internal/base/plural"
	"gosentinel/internal/proxy/slots"
	"gosentinel/internal/survey"
)

// fillMarker is a key that exists while a cluster is being filled. Its value identifies the input, so
// that any host can continue the restore, and only with the same data.
//
// Rule: M-89.
const fillMarker = "__gosentinel__:restore"

// lostEntry is one range in the marker of a cluster whose lost shards have been recreated.
//
// Rule: M-105.
const lostEntry = "version 1 lost %d-%d\n"

// MarkerSlot is the slot whose master accepts the command of MarkLost.
var MarkerSlot = int(slots.Of([]byte(fillMarker)))

// MarkLost returns the command that makes the next restore fill only some slots, and those marked earlier.
func MarkLost(lost []cluster.Range) []string {
	var entries string
	for _, r := range lost {
		entries += fmt.Sprintf(lostEntry, r.First, r.Last)
	}
	return []string{"APPEND", fillMarker, entries}
}

// lostSlots returns nil for any other marker.
func lostSlots(marker string) (lost [][2]int) {
	for line := range strings.Lines(marker) {
		var r [2]int
		_, err := fmt.Sscanf(line, lostEntry, &r[0], &r[1])
		if err != nil || r[0] < 0 || r[0] > r[1] || r[1] >= cluster.Slots {
			return nil
		}
		if !slices.Contains(lost, r) {
			lost = append(lost, r)
		}
	}
	return lost
}

// clusterFill is what the restore of a whole cluster adds to a copy of keys.
type clusterFill struct {
	*keyCopy
	digests   []string
	libraries map[string]string // the code of functions by name
	marker    string            // at the start
}

// prepare limits the restore to the lost slots, if the marker names any. Their masters then get the functions
// of the other shards, which are newer than the backup's.
func (f *clusterFill) prepare(ctx context.Context) error {
	marker, err := f.checkEmpty(ctx)
	f.marker, _ = marker.(string)
	f.lost = lostSlots(f.marker)
	if err != nil || f.lost == nil {
		return err
	}
	for _, o := range f.owners {
		libraries, err := o.libraries(ctx)
		if err != nil {
			return err
		}
		maps.Copy(f.libraries, libraries)
	}
	f.owners = nil
	for slot, o := range f.bySlot {
		if inRanges(f.lost, slot) && !slices.Contains(f.owners, o) {
			f.owners = append(f.owners, o)
		}
	}
	f.group.Notice("Only the lost slots " + rangesText(f.lost) + " are restored.")
	return nil
}

func (f *clusterFill) markerValue() string {
	if lostSlots(f.marker) != nil {
		return f.marker
	}
	slices.Sort(f.digests)
	return fmt.Sprintf("version 1 sha256 %x", sha256.Sum256([]byte(strings.Join(f.digests, " "))))
}

// checkEmpty also accepts an interrupted restore, and returns its marker.
func (f *clusterFill) checkEmpty(ctx context.Context) (marker any, err error) {
	marker, err = f.ownerOf(fillMarker).ask(ctx, "GET", fillMarker)
	if err != nil || marker != nil {
		return marker, err
	}
	for _, o := range f.owners {
		err = o.refresh(ctx)
		if err != nil {
			return nil, err
		}
		keys, _ := o.keys()
		if keys > 0 {
			return nil, fmt.Errorf("the cluster is not empty: %s has %s. To add the missing keys, give --keys '*'", o.address, plural.Count(int(keys), "key"))
		}
	}
	return nil, nil
}

func (s *server) libraries(ctx context.Context) (map[string]string, error) {
	if strings.HasPrefix(s.info["redis_version"], "6.") {
		return nil, nil
	}
	answer, err := s.ask(ctx, "FUNCTION", "LIST", "WITHCODE")
	code := map[string]string{}
	for _, library := range survey.ListOf(answer) {
		code[library["library_name"]] = library["library_code"]
	}
	return code, err
}

func (f *clusterFill) addInput(ctx context.Context, temporary *server, in *Input, notice func(string)) error {
	if f.lost != nil {
		return nil
	}
	f.digests = append(f.digests, in.digest)
	libraries, err := temporary.libraries(ctx)
	for name, code := range libraries {
		switch f.libraries[name] {
		case "", code:
			f.libraries[name] = code
		default:
			notice(fmt.Sprintf("Warning: %s has another version of the function library %s. The first file's is restored.", in.Path, name))
		}
	}
	return err
}

// check needs all inputs.
func (f *clusterFill) check(ctx context.Context) error {
	marker, err := f.checkEmpty(ctx)
	if err != nil {
		return err
	}
	if marker != nil && marker != f.markerValue() {
		return errors.New("the cluster is not empty: a restore of other files was interrupted. Repeat that one, or empty the cluster")
	}
	for _, o := range f.owners {
		present, err := o.libraries(ctx)
		if err != nil {
			return err
		}
		for name, code := range f.libraries {
			if present[name] != "" && present[name] != code {
				return fmt.Errorf("%s has another version of the function library %s; remove it with FUNCTION DELETE", o.address, name)
			}
		}
	}
	return nil
}

func (f *clusterFill) begin(ctx context.Context) error {
	err := f.writeMarker(ctx, "SET", fillMarker, f.markerValue())
	if err != nil {
		return err
	}
	for _, o := range f.owners {
		for name, code := range f.libraries {
			err = o.do(ctx, "FUNCTION", "LOAD", "REPLACE", code)
			if err != nil {
				return fmt.Errorf("cannot load the function library %s: %w", name, err)
			}
		}
	}
	return nil
}

func (f *clusterFill) end(ctx context.Context) error { return f.writeMarker(ctx, "DEL", fillMarker) }

func (f *clusterFill) writeMarker(ctx context.Context, command ...string) error {
	o := f.ownerOf(fillMarker)
	err := o.do(ctx, command...)
	if err != nil {
		return err
	}
	return o.awaitReplication(ctx)
}
