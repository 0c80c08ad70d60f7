package transfer

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/proxy/slots"
	"gosentinel/internal/survey"
)

// fillMarker is a key that exists while a cluster is being filled. Its value identifies the input, so
// that any host can continue the restore, and only with the same data.
//
// Rule: M-89.
const fillMarker = "__gosentinel__:restore"

var markerSlot = int(slots.Of([]byte(fillMarker)))

// lostLibrary is a function library that marks a recreated shard until its slots are restored. Like a key, it
// is replicated and saved in backups, but it cannot be evicted and can be written before the shard has slots.
//
// Rule: M-105.
const lostLibrary = "gosentinel_lost_shard"

// MarkLost returns the command that makes the next restore fill only the slots of the masters that received it.
func MarkLost() []string {
	// A library must register a function. This one returns the marker's version.
	return []string{"FUNCTION", "LOAD", "REPLACE", fmt.Sprintf("#!lua name=%s\nredis.register_function('%[1]s', function() return 1 end)", lostLibrary)}
}

var errUnfinishedBackup = errors.New("the backup was taken during an unfinished restore, and lacks keys; choose an earlier one or, to copy its keys to all shards anyway, add --keys '*'")

// clusterFill is what the restore of a whole cluster adds to a copy of keys.
type clusterFill struct {
	*keyCopy
	digests   []string
	libraries map[string]string // the code of functions by name
}

// prepare limits the restore to the recreated shards, if there are any. Their masters then get the functions
// of the other shards, which are newer than the backup's.
func (f *clusterFill) prepare(ctx context.Context) error {
	var recreated []*owner
	current := map[string]string{}
	for _, o := range f.owners {
		libraries, err := o.libraries(ctx)
		if err != nil {
			return err
		}
		if libraries[lostLibrary] != "" {
			recreated = append(recreated, o)
		}
		maps.Copy(current, libraries)
	}
	if recreated == nil {
		_, err := f.checkEmpty(ctx)
		return err
	}
	delete(current, lostLibrary)
	f.owners, f.libraries = recreated, current
	for _, s := range f.group.shards {
		for _, r := range s.node.Slots {
			if slices.Contains(recreated, f.bySlot[r.First]) {
				f.lost = append(f.lost, [2]int{r.First, r.Last})
			}
		}
	}
	f.group.Notice("Only the lost slots " + rangesText(f.lost) + " are restored.")
	return nil
}

func (f *clusterFill) markerValue() string {
	slices.Sort(f.digests)
	return fmt.Sprintf("version 1 sha256 %x", sha256.Sum256([]byte(strings.Join(f.digests, " "))))
}

// checkEmpty also accepts an interrupted restore, and returns its marker.
func (f *clusterFill) checkEmpty(ctx context.Context) (marker any, err error) {
	if f.lost != nil {
		return nil, nil
	}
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
	libraries, err := temporary.libraries(ctx)
	if libraries[lostLibrary] != "" {
		return errUnfinishedBackup
	}
	if f.lost != nil {
		return err
	}
	f.digests = append(f.digests, in.digest)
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

func (f *clusterFill) begin(ctx context.Context) (err error) {
	if f.lost == nil {
		err = f.ownerOf(fillMarker).writeMarker(ctx, "SET", fillMarker, f.markerValue())
	}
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

func (f *clusterFill) end(ctx context.Context) error {
	if f.lost == nil {
		return f.ownerOf(fillMarker).writeMarker(ctx, "DEL", fillMarker)
	}
	return concurrently(f.owners, func(o *owner) error { return o.writeMarker(ctx, "FUNCTION", "DELETE", lostLibrary) })
}

func (o *owner) writeMarker(ctx context.Context, command ...string) error {
	err := o.do(ctx, command...)
	if err != nil {
		return err
	}
	return o.awaitReplication(ctx)
}
