package journal

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strconv"

	"gosentinel/internal/rules/timeline"
	"gosentinel/internal/sys/readlimit"
)

// A journal has a numbered directory for each period, with a record and the links part-0, part-1 and so on.
// Part 0 is the base file.
//
// Rule: M-80.

const (
	recordName    = "period"
	recordVersion = 1
	// recordBytes is one disk sector, so that a record can be overwritten atomically, and on a full disk.
	recordBytes = 512
)

var periodName = regexp.MustCompile(`^\d{10}$`)

// Dir returns the journal of the server with that manifest. Servers that share a directory get different ones.
func Dir(manifest string) string {
	parent := filepath.Dir(manifest)
	name := "journal-" + filepath.Base(parent) + "-" + filepath.Base(manifest)
	if name == "journal-appendonlydir-appendonly.aof.manifest" {
		name = "journal"
	}
	return filepath.Join(filepath.Dir(parent), name+".gosentinel")
}

type period struct {
	Version int `json:"version"`
	timeline.Period
	// Start and End are the server's positions at From and Until, in the increments read as one file.
	Start int64 `json:"start"`
	End   int64 `json:"end"`
	Parts int   `json:"parts"`
	// BaseBytes and SealedBytes are the sizes of the base file, and of all increments except the last.
	BaseBytes   int64 `json:"base_bytes"`
	SealedBytes int64 `json:"sealed_bytes"`

	dir string
}

func (p *period) part(k int) string { return filepath.Join(p.dir, "part-"+strconv.Itoa(k)) }

func encodeRecord(text []byte) []byte {
	return fmt.Appendf(nil, "%-*s", recordBytes, fmt.Sprintf("%s\n%08x\n", text, crc32.ChecksumIEEE(text)))
}

func (p *period) save(durably bool) error {
	text, _ := json.Marshal(p) // it has only numbers and booleans
	file, err := os.OpenFile(filepath.Join(p.dir, recordName), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer file.Close()
	_, err = file.Write(encodeRecord(text))
	if err != nil || !durably {
		return err
	}
	return file.Sync()
}

func readPeriod(dir string) (*period, error) {
	const attempts = 3 // a read can overlap the supervisor's write
	for range attempts {
		record, err := readlimit.File(filepath.Join(dir, recordName), recordBytes)
		if err != nil {
			return nil, err
		}
		text, _, _ := bytes.Cut(record, []byte("\n"))
		if !bytes.Equal(record, encodeRecord(text)) {
			continue
		}
		p := &period{dir: dir}
		err = json.Unmarshal(text, p)
		if err != nil || p.Version != recordVersion || p.Parts < 2 {
			return nil, fmt.Errorf("%s has another format than version %d", dir, recordVersion)
		}
		return p, nil
	}
	return nil, fmt.Errorf("the record in %s is damaged", dir)
}

// periodDirs lists a journal in the order of recording.
func periodDirs(dir string) (paths []string, err error) {
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if entry.IsDir() && periodName.MatchString(entry.Name()) {
			paths = append(paths, filepath.Join(dir, entry.Name()))
		}
	}
	return paths, err
}

// parts are the open files of a period. They stay readable if the supervisor deletes it.
type parts struct {
	files []*os.File
	sizes []int64
}

func (p *period) open() (parts, error) {
	var all parts
	for k := range p.Parts {
		file, info, err := openRegular(p.part(k))
		if err != nil {
			all.close()
			return parts{}, err
		}
		all.files, all.sizes = append(all.files, file), append(all.sizes, info.Size())
	}
	return all, nil
}

func (all parts) close() {
	for _, file := range all.files {
		file.Close()
	}
}

// commands reads a range of the increments.
func (all parts) commands(from, to int64) io.Reader {
	var readers []io.Reader
	for k := 1; k < len(all.files); k++ {
		first, end := max(from, 0), min(to, all.sizes[k])
		if first < end {
			readers = append(readers, io.NewSectionReader(all.files[k], first, end-first))
		}
		from, to = from-all.sizes[k], to-all.sizes[k]
	}
	return io.MultiReader(readers...)
}

func sum(sizes []int64) (total int64) {
	for _, size := range sizes {
		total += size
	}
	return total
}

var errChanged = errors.New("its files have been truncated or overwritten")

// trim shortens a period to the seconds whose writes have reached the disk before a crash. It must
// run before the server starts, because the server then appends other writes at the same positions.
func (p *period) trim() error {
	all, err := p.open()
	if err != nil {
		return err
	}
	defer all.close()
	if all.sizes[0] != p.BaseBytes {
		return errChanged
	}
	isSealed := sum(all.sizes[1:p.Parts-1]) == p.SealedBytes
	if isSealed && sum(all.sizes[1:]) >= p.End {
		return nil
	}
	if !isSealed {
		p.Parts, p.SealedBytes = 2, 0 // later increments may follow a hole
	}
	available := min(p.End, sum(all.sizes[1:p.Parts]))
	p.Until, p.End = p.From, p.Start
	// The scan ends at the damage. Each timestamp before it shows that the earlier seconds are complete.
	_ = eachStamp(all.commands(p.Start, available), func(stamp timeline.Second, offset int64) bool {
		p.Until, p.End = max(p.From, (stamp-1).End()), p.Start+offset
		return true
	})
	return p.save(true)
}
