package history

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/wire/syntax"
	"gosentinel/sentinel/status"
)

// padding is ignored around a line: white space, and the NUL
// bytes that a file system can leave behind after a power failure.
const padding = " \t\r\n\x00"

// scan is the result of reading one file.
type scan struct {
	ours    bool // a header or a report id shows that this Sentinel wrote the file
	foreign bool // its header names another Sentinel or format version
	unknown bool // it has lines that this Sentinel may not have written

	skipped      int   // lines
	skippedBytes int64 // their length
	firstSkipped string
}

// writable reports whether reports may be appended to the file.
func (sc *scan) writable() bool { return sc.ours || !sc.foreign && !sc.unknown }

// load reads the reports in a file and skips every line that is not one. A file
// with a damaged header is still read, as far as its report ids are this Sentinel's.
//
// Rule: O-41.
func (s *Store) load(path string) (sc scan) {
	// Reading a pipe or a device might never end.
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return sc
	}
	in, err := s.file.open(path, os.O_RDONLY, 0)
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			s.file.fail(err)
		}
		return sc
	}
	defer in.Close()
	lines := bufio.NewReaderSize(in, maxLine)
	for number := 1; err == nil && !sc.foreign; number++ {
		var line []byte
		var size int64
		var problem error
		if line, size, err = readLine(lines); size > int64(len(line)) {
			problem, sc.unknown = fmt.Errorf("longer than %d bytes", maxLine), true
		} else if line = bytes.Trim(syntax.Decode(line), padding); len(line) > 0 {
			problem = s.loadLine(line, &sc)
		}
		if problem != nil {
			if sc.skipped++; sc.skipped == 1 {
				sc.firstSkipped = fmt.Sprintf("line %d: %.200s", number, problem)
			}
			sc.skippedBytes += size
		}
	}
	if err != nil && err != io.EOF {
		s.file.fail(err)
	}
	if sc.skipped > 0 && sc.writable() {
		s.file.log.Warn(fmt.Sprintf("Skipped %s in history file %s and loaded the rest; the first is %s", plural.Count(sc.skipped, "unreadable line"), path, sc.firstSkipped))
	}
	return sc
}

// readLine returns the next line and its length. It discards a line that exceeds
// the reader's buffer and returns only the length.
func readLine(in *bufio.Reader) (line []byte, size int64, err error) {
	line, err = in.ReadSlice('\n')
	size = int64(len(line))
	for errors.Is(err, bufio.ErrBufferFull) {
		var rest []byte
		rest, err = in.ReadSlice('\n')
		line, size = nil, size+int64(len(rest))
	}
	return line, size, err
}

// loadLine takes a header or a report, or returns why the line is neither.
func (s *Store) loadLine(line []byte, sc *scan) error {
	id := s.file.sentinel
	var head header
	if !sc.ours && json.Unmarshal(line, &head) == nil && head.Version != 0 {
		sc.ours = head == header{formatVersion, id}
		sc.foreign = !sc.ours
		return nil
	}
	e, err := decodeLine(line)
	if err == nil && !sc.ours && !strings.HasSuffix(e.report.ID, "-"+id[:min(8, len(id))]) {
		err = errors.New("the report is from another Sentinel")
	}
	if err != nil {
		// A crash during the first write leaves the start of the header.
		sc.unknown = sc.unknown || !bytes.HasPrefix(s.file.header, line)
		return err
	}
	sc.ours = true
	if r := e.report; r.Result == "unfinished" {
		r.Marks = append(r.Marks, status.Mark{Code: "ended", Who: "us", Text: "this Sentinel stopped before the outage or failover ended"})
	}
	s.put(e)
	return nil
}
