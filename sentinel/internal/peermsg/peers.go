package peermsg

import (
	"strings"

	"gosentinel/conf"
	"gosentinel/internal/wire/resp"
)

// MaxListed limits the Sentinels in a peer's list. In a larger group, discovery cannot end early.
const MaxListed = 128

// Listed is one Sentinel in a peer's list.
type Listed struct {
	RunID  string
	IsDown bool // the peer that lists it sees it as SDOWN
}

// ParseList parses a reply to SENTINEL SENTINELS. One malformed entry invalidates the list, because
// an incomplete list would understate the number of voters.
//
// Rule: E-18.
func ParseList(v resp.Value) ([]Listed, bool) {
	if v.Kind != resp.Array || len(v.Elems) > MaxListed {
		return nil, false
	}
	list := make([]Listed, 0, len(v.Elems))
	for _, row := range v.Elems {
		entry, ok := parseListed(row)
		if !ok {
			return nil, false
		}
		list = append(list, entry)
	}
	return list, true
}

func parseListed(row resp.Value) (entry Listed, ok bool) {
	if row.Kind == resp.Fields {
		row = row.Unfold()
	}
	if row.Kind != resp.Array && row.Kind != resp.Map || len(row.Elems)%2 != 0 {
		return entry, false
	}
	for i := 0; i < len(row.Elems); i += 2 {
		switch value := row.Elems[i+1].Str; row.Elems[i].Str {
		case "runid":
			entry.RunID = strings.Clone(value) // a substring would keep the whole reply in memory
		case "flags":
			entry.IsDown = strings.Contains(value, "s_down")
		}
	}
	return entry, conf.ValidRunID(entry.RunID)
}

// ParseServerInfo returns whether a peer's INFO server identifies it as gosentinel, and the run_id of its process.
//
// Rule: E-5.
func ParseServerInfo(info string) (isGosentinel bool, processID string) {
	_, rest, _ := strings.Cut(info, "\nrun_id:")
	id, _, _ := strings.Cut(rest, "\r")
	return strings.Contains(info, "gosentinel_version:"), strings.Clone(id[:min(len(id), 40)])
}
