package daemon

import (
	"bytes"
	"errors"

	"gosentinel/conf"
	"gosentinel/internal/wire/syntax"
)

var errSkipped = errors.New("the save was skipped")

// updateEditedFile keeps an edit, because a configuration tool may be about to restart this Sentinel.
// It changes only the data history that the file still has: one that says "no keys" would let a
// restarted Sentinel accept an empty master.
//
// Rule: C-93.
func (p *persister) updateEditedFile(edited []byte, state conf.State) error {
	edited, current := syntax.Decode(edited), p.render(nil, state)
	next := withDataHistory(edited, current)
	if bytes.Equal(next, edited) {
		if !p.hasSkipped {
			p.log.Info(p.path + " has been edited, so the data history is not added to it until this Sentinel restarts or has another change to save")
		}
		p.hasSkipped = true
		return errSkipped
	}
	if err := p.writer.Save(p.path, next); err != nil {
		return err
	}
	p.known = withDataHistory(syntax.Decode(p.known), current)
	return nil
}

// withDataHistory replaces each data-history line of file with that of the same master in current.
func withDataHistory(file, current []byte) (next []byte) {
	lines := map[string][]byte{}
	for line := range bytes.Lines(current) {
		if key, ok := dataHistoryKey(line); ok {
			lines[key] = line
		}
	}
	for line := range bytes.Lines(file) {
		if key, ok := dataHistoryKey(line); ok && lines[key] != nil {
			line = lines[key]
		}
		next = append(next, line...)
	}
	return next
}

// dataHistoryKey returns a data-history line without its last word, which is the history.
func dataHistoryKey(line []byte) (key string, ok bool) {
	if !bytes.HasPrefix(line, []byte("#gosentinel data-history ")) {
		return "", false
	}
	return string(line[:bytes.LastIndexByte(line, ' ')]), true
}

// undoesEdit reports whether saved lacks a line that the edit has added, or has one that it has removed.
func undoesEdit(original, edited, saved []byte) bool {
	const inOriginal, inEdited, inSaved = 1, 2, 4
	places := map[string]int{}
	for place, text := range map[int][]byte{inOriginal: original, inEdited: edited, inSaved: saved} {
		for line := range bytes.Lines(syntax.Decode(text)) {
			places[string(bytes.TrimSpace(line))] |= place
		}
	}
	delete(places, "")
	for _, place := range places {
		if place == inEdited || place == inOriginal|inSaved {
			return true
		}
	}
	return false
}
