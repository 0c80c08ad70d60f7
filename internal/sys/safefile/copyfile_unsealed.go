package safefile

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"gosentinel/internal/sys/strerror"
)

// Release e0ea0c9 wrote its recovery copy without a seal: the new content
// alone, synced and renamed into place before the file was overwritten. Such a
// copy is always complete, but it may be stale: that release did not remove it
// after a later save by rename, and the file may have been edited since. Only
// the two contents can show which one is newer.

// unsealedCopy returns the content of an unsealed copy beside path if it should
// replace the file, and nil if there is no such copy. It fails if the copy
// differs from the file and restoring it is not known to be safe.
//
// Rule: R-5.
func (s *Writer) unsealedCopy(path string) ([]byte, error) {
	text, doubt := s.disk.ReadCopy(path+copySuffix, path)
	if IsUntrusted(doubt) {
		text = s.untrustedCopy(path + copySuffix)
	} else if doubt != nil {
		if _, err := s.disk.Mode(path + copySuffix); err == nil { // it exists
			return nil, undecidedCopy(path, fmt.Errorf("it cannot be read (%s)", strerror.Text(doubt)))
		}
	}
	if len(text) == 0 || bytes.Contains(text, []byte(copySeal)) {
		return nil, nil
	}
	file, err := s.disk.ReadFile(path)
	switch {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return nil, err
	case bytes.Equal(file, text):
		return text, nil
	case doubt != nil:
		if refusal, ok := errors.AsType[untrustedError](doubt); ok {
			return nil, undecidedCopy(path, errors.New(refusal.cause)) // undecidedCopy has its own remedy
		}
		return nil, undecidedCopy(path, doubt)
	}
	if err := checkSupersedes(string(text), string(file)); err != nil {
		return nil, undecidedCopy(path, err)
	}
	return text, nil
}

// untrustedCopy reads a copy that must not be restored, only to compare it. It
// returns nil for anything but a regular file, and for a file that another user
// can have put into a shared directory to block the startup.
//
// Rule: R-26.
func (s *Writer) untrustedCopy(name string) []byte {
	if info, err := os.Lstat(name); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	text, err := s.disk.ReadFile(name)
	if err != nil {
		return nil
	}
	return text
}

// undecidedCopy tells the operator how to choose between a file and its copy.
func undecidedCopy(path string, why error) error {
	return fmt.Errorf("the recovery copy %s, left by an interrupted write, cannot be restored automatically: %v. "+
		"Neither file was changed. Compare the two, put the correct content (normally the one with the higher epochs) into %s, "+
		"then delete or rename the copy and start again", path+copySuffix, why, path)
}

// checkSupersedes returns nil if replacing file with the copy loses nothing:
// the file is damaged or has a lower epoch, and the copy accounts for each of
// its lines. Errors give line numbers, because lines can hold passwords.
func checkSupersedes(copyText, file string) error {
	copied, onDisk := scanConfig(copyText), scanConfig(file)
	if !copied.complete {
		return errors.New("the copy is not a complete configuration")
	}
	outdated := !onDisk.complete || strings.HasPrefix(file, copyText)
	matching := 0
	for matching < min(len(file), len(copyText)) && file[matching] == copyText[matching] {
		matching++
	}
	// A write stops at a sector boundary or before the file is truncated. Any
	// other offset is accepted only in a `sentinel` line, whose fixed number of
	// arguments lets isSplice tell a tear from an edit.
	inSentinelLine := strings.HasPrefix(copyText[strings.LastIndexByte(copyText[:matching], '\n')+1:], "sentinel ")
	canTear := func(at int) bool {
		return at%sector == 0 || at == len(copyText) || at == matching && inSentinelLine
	}
	for _, l := range onDisk.lines {
		key, epoch, isEpoch := l.epoch()
		newer, known := copied.epochs[key]
		end := l.start + len(l.text)
		switch {
		case copied.has[l.text]:
		case end <= matching && (end == len(file) || file[end] == 0): // the written part ends in this line
		case isEpoch && known && epoch > newer:
			return fmt.Errorf("line %d of the file has a higher epoch than the copy", l.number)
		case isEpoch && known, copied.hasPromoted(l), copied.hasLaterFailover(l, onDisk), copied.isSplice(l, canTear):
			outdated = true
		default:
			return fmt.Errorf("line %d of the file is not in the copy and may be newer", l.number)
		}
	}
	if !outdated {
		return errors.New("the file is intact and its epochs are the same, so either one may be newer")
	}
	return nil
}

// configLine is a line of a file that may be too damaged for package conf.
type configLine struct {
	text          string
	words         []string
	number, start int
}

// scannedConfig is what checkSupersedes compares.
type scannedConfig struct {
	lines    []configLine // without blank ones
	has      map[string]bool
	epochs   map[string]uint64 // by the words before the number
	complete bool              // it has what every rewrite writes, and no hole
}

func scanConfig(text string) scannedConfig {
	c := scannedConfig{has: map[string]bool{}, epochs: map[string]uint64{}}
	ids, start, number := 0, 0, 1
	// A sector that was allocated but not written reads as zeros.
	for line := range strings.Lines(strings.ReplaceAll(text, "\x00", "\n")) {
		l := configLine{strings.TrimSuffix(line, "\n"), strings.Fields(line), number, start}
		if start += len(line); text[start-1] == '\n' {
			number++
		}
		if len(l.words) == 0 {
			continue
		}
		c.lines, c.has[l.text] = append(c.lines, l), true
		if key, epoch, ok := l.epoch(); ok {
			c.epochs[key] = max(c.epochs[key], epoch)
		}
		if l.directive() == "sentinel myid" {
			ids++
		}
	}
	_, hasEpoch := c.epochs["sentinel current-epoch"]
	c.complete = ids == 1 && hasEpoch && strings.HasSuffix(text, "\n") && !strings.Contains(text, "\x00")
	return c
}

// directive is the name of the setting on the line.
func (l configLine) directive() string {
	if l.words[0] == "sentinel" && len(l.words) > 1 {
		return "sentinel " + l.words[1]
	}
	return l.words[0]
}

func (l configLine) epoch() (key string, epoch uint64, ok bool) {
	switch l.directive() {
	case "sentinel current-epoch", "sentinel config-epoch", "sentinel leader-epoch":
		last := len(l.words) - 1
		epoch, err := strconv.ParseUint(l.words[last], 10, 64)
		return strings.Join(l.words[:last], " "), epoch, err == nil
	}
	return "", 0, false
}

// hasPromoted reports whether l lists as a replica the server that is the master
// in c.
func (c scannedConfig) hasPromoted(l configLine) bool {
	return l.directive() == "sentinel known-replica" && slices.ContainsFunc(c.lines, func(own configLine) bool {
		return own.directive() == "sentinel monitor" && len(own.words) == 6 && slices.Equal(own.words[2:5], l.words[2:])
	})
}

// hasLaterFailover reports whether l, a line of file, holds an address that a
// later failover recorded in c has replaced.
func (c scannedConfig) hasLaterFailover(l configLine, file scannedConfig) bool {
	if len(l.words) < 5 || l.directive() != "sentinel monitor" && l.directive() != "sentinel known-replica" {
		return false
	}
	key := "sentinel config-epoch " + l.words[2]
	if epoch, ok := file.epochs[key]; !ok || epoch >= c.epochs[key] {
		return false
	}
	return slices.ContainsFunc(c.lines, func(own configLine) bool { // only the address differs
		return len(own.words) == len(l.words) && slices.Equal(own.words[:3], l.words[:3]) && slices.Equal(own.words[5:], l.words[5:])
	})
}

// isSplice reports whether l is the start of one line of c joined to the end of
// another, at an offset of the file where a write can tear. A line with the
// shape of a valid one is not: it may be an edit. The end comes from the old
// content, so its epochs and addresses may differ.
func (c scannedConfig) isSplice(l configLine, canTear func(offset int) bool) bool {
	anyLine := func(match func(own configLine) bool) bool { return slices.ContainsFunc(c.lines, match) }
	if anyLine(func(own configLine) bool { return len(own.words) == len(l.words) && own.directive() == l.directive() }) {
		return false
	}
	for i := range len(l.text) + 1 {
		if canTear(l.start+i) &&
			anyLine(func(own configLine) bool { return strings.HasPrefix(own.text, l.text[:i]) }) &&
			anyLine(func(own configLine) bool {
				return strings.HasSuffix(withoutDigits(own.text), withoutDigits(l.text[i:]))
			}) {
			return true
		}
	}
	return false
}

func withoutDigits(text string) string {
	return strings.Join(strings.FieldsFunc(text, unicode.IsDigit), "")
}
