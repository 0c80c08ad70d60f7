package acl

import (
	"math"
	"slices"
	"strconv"
	"strings"
)

// databases is a selector's database restriction in Valkey 9.1. No Sentinel
// command accesses a database, so it denies nothing here or in Valkey's Sentinel;
// it is kept so that a rewritten file gives the same user. The zero value allows
// all databases.
//
// Rule: C-133.
type databases struct {
	restricted bool
	ids        []int64 // sorted; replaced, never modified, so copies can share it
}

// set replaces the restriction by the comma-separated list of a `db=` rule.
func (d *databases) set(list string) error {
	var ids []int64
	for word := range strings.SplitSeq(list, ",") {
		id, err := strconv.ParseInt(word, 10, 64)
		switch {
		case err != nil:
			return ErrSyntax
		case id < 0 || id > math.MaxInt32:
			return ErrDatabaseRange
		case len(ids) == MaxRules:
			return ErrTooMany
		}
		ids = append(ids, id)
	}
	slices.Sort(ids)
	*d = databases{restricted: true, ids: slices.Compact(ids)}
	return nil
}

// text is the rule for the restriction. It omits `alldbs`, which is Valkey's
// default and which Redis rejects.
func (d *databases) text() string {
	switch {
	case !d.restricted:
		return ""
	case len(d.ids) == 0:
		return "resetdbs"
	}
	words := make([]string, len(d.ids))
	for i, id := range d.ids {
		words[i] = strconv.FormatInt(id, 10)
	}
	return "db=" + strings.Join(words, ",")
}
