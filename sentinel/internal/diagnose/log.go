package diagnose

import (
	"time"

	"gosentinel/sentinel/event"
)

// resolvedAfter is how long a finding must be absent before it is logged as resolved. One that comes and
// goes faster is therefore logged only once.
const resolvedAfter = time.Minute

// Log remembers the findings of one master that have begun and are not resolved. The zero value is empty.
//
// Rule: G-7.
type Log struct {
	open []openFinding // the oldest first
}

type openFinding struct {
	code                Code
	subject             string // the name of the instance
	text                string // as it was logged
	firstSeen, lastSeen time.Duration
}

// LogLine is a line for the Sentinel's log.
type LogLine struct {
	Level event.Level
	Text  string
}

// Update takes the findings that hold now. It returns a line for each that has begun, and then for each that is resolved.
func (l *Log) Update(found List, now time.Duration) (lines []LogLine) {
	log := func(code Code, level event.Level, text string) {
		if code.isLogged() {
			lines = append(lines, LogLine{level, "Finding " + code.String() + " " + text})
		}
	}
	for k := range found {
		f := &found[k]
		if known := l.lookup(f); known != nil {
			known.lastSeen = now
			continue
		}
		l.open = append(l.open, openFinding{f.Code, f.Subject.Name, f.Text(), now, now})
		level := event.LevelNotice
		if f.Code.IsWarning() {
			level = event.LevelWarning
		}
		log(f.Code, level, f.Subject.Name+": "+f.Text())
	}
	rest := l.open[:0]
	for _, f := range l.open {
		if now-f.lastSeen >= resolvedAfter {
			log(f.code, event.LevelNotice, f.subject+" resolved")
			continue
		}
		rest = append(rest, f)
	}
	clear(l.open[len(rest):])
	l.open = rest
	return lines
}

// Age returns the time since Update first saw f, or 0 if it has not.
func (l *Log) Age(f *Finding, now time.Duration) time.Duration {
	known := l.lookup(f)
	if known == nil {
		return 0
	}
	return now - known.firstSeen
}

func (l *Log) lookup(f *Finding) *openFinding {
	isPerSetting := f.Code == CodeUnmatchedCandidate || f.Code == CodeUnmatchedZone // a master can have several
	for k := range l.open {
		known := &l.open[k]
		if known.code == f.Code && known.subject == f.Subject.Name && (!isPerSetting || known.text == f.Text()) {
			return known
		}
	}
	return nil
}

// isLogged is false for the findings that ordinary restarts and failovers cause. The log has events for those.
func (c Code) isLogged() bool {
	switch c {
	case CodeReplicaDown, CodeReplicaLinkDown, CodePeerDown, CodeSyncAtRisk, CodeSyncNoSpare, CodeClusterDown, CodeSlotsMoving:
		return false
	}
	return true
}
