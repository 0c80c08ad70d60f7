package conf

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// warnIgnored warns, once each, of directives that the original would act on
// to no good in a Sentinel.
//
// Rule: C-67.
func (l *loader) warnIgnored(d *directive, v value) {
	switch d.name {
	case "replicaof":
		if v.list == nil {
			return
		}
	case "appendonly", "cluster-enabled", "mptcp", "rdma-port", "maxclients-reserved":
		if v.num == 0 {
			return
		}
	default:
		return
	}
	if !slices.Contains(l.ignored, d.name) {
		l.ignored = append(l.ignored, d.name)
		l.warn(codeNoEffect, "WARNING: '"+d.name+"' has no effect in a Sentinel and is ignored")
	}
}

// warnDecreasing warns of oom-score-adj-values that an unprivileged process
// cannot follow.
func (l *loader) warnDecreasing(list []string) {
	last := -1 << 31
	for _, word := range list {
		n, _ := strconv.Atoi(word) // checked when read
		if n < last {
			l.log('#', "The oom-score-adj-values configuration may not work for non-privileged processes! "+
				"Please consult the documentation.")
			return
		}
		last = n
	}
}

// hintCR explains a carriage return inside a line.
const hintCR = "a carriage return does not end a line; convert the file to LF or CRLF line endings"

// warnCarriageReturn warns once of a carriage return inside a line. A file with CR
// line endings is one line, and if that is a comment, nothing in it applies.
//
// Rule: C-135.
func (l *loader) warnCarriageReturn() {
	if !l.warnedCR && strings.Contains(l.here.text(), "\r") {
		l.warnedCR = true
		l.warn(codeLineEndings, "WARNING: line "+strconv.Itoa(l.here.n)+" of '"+cmp.Or(l.here.file, l.cfg.File)+"': "+hintCR)
	}
}
