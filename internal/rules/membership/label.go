package membership

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A label is a replication ID that names one position of another history. It consists of the beginning
// of that history's ID, and the offset. Nothing is ever written under a label, so all servers that
// have the same one have the same data, and can continue from each other without a full sync.
//
// Rule: M-145.

// Label is the code of a server whose append-only files end at a known position, while it stops or
// starts. The text is that position's label. The reply's field of this name has the LabelVerdict.
const Label = "label"

const (
	labelPrefixDigits, labelOffsetDigits = 24, 16
	// LabelWait is how long a started server waits for missing hosts. With the failover-timeout
	// of init, a cold start waits as long for them.
	LabelWait = time.Minute
	// sentinelWait is how long it waits for a missing Sentinel once all servers are running.
	sentinelWait = 3 * time.Second
)

// LabelOf returns the label of a position.
func LabelOf(replID string, offset int64) string {
	return fmt.Sprintf("%.*s%0*x", labelPrefixDigits, replID, labelOffsetDigits, offset)
}

// LabelledOffset returns the offset that id names in the history replID, or -1.
func LabelledOffset(id, replID string) int64 {
	if id == replID || len(replID) <= labelPrefixDigits {
		return -1
	}
	digits, found := strings.CutPrefix(id, replID[:labelPrefixDigits])
	if !found || len(digits) != labelOffsetDigits {
		return -1
	}
	offset, err := strconv.ParseUint(digits, 16, 63)
	if err != nil {
		return -1
	}
	return int64(offset)
}

// LabelVerdict says whether a server may use its label. Any other value, or none, means that it must not.
type LabelVerdict string

// The verdicts.
const (
	LabelAccepted LabelVerdict = "accepted"
	LabelPending  LabelVerdict = "pending" // another server is not ready yet
	LabelRefused  LabelVerdict = "refused"
)

// StopVerdict combines the verdicts of the Sentinels. Every one of them must accept, because a Sentinel
// that does not understand labels ranks a labelled server below one with older data.
func StopVerdict(reports []Report) LabelVerdict {
	replied, accepted := countVerdicts(reports)
	switch {
	case refusesLabel(reports), replied < max(groupSize(reports), 1):
		return LabelRefused
	case accepted < replied:
		return LabelPending
	}
	return LabelAccepted
}

// StartVerdict is StopVerdict for a server that has loaded its files, when the other hosts may still be
// booting. sinceMajority is the time since MostAcceptLabel was last false.
func StartVerdict(reports []Report, sinceLoad, sinceMajority time.Duration) LabelVerdict {
	switch {
	case StopVerdict(reports) == LabelAccepted:
		return LabelAccepted
	case refusesLabel(reports), sinceLoad >= LabelWait, sinceMajority >= sentinelWait:
		return LabelRefused
	}
	return LabelPending
}

// MostAcceptLabel reports whether a majority of the Sentinels accepts the server's label.
func MostAcceptLabel(reports []Report) bool {
	_, accepted := countVerdicts(reports)
	return accepted >= Majority(reports)
}

func refusesLabel(reports []Report) bool {
	return slices.ContainsFunc(reports, func(r Report) bool {
		return r.SentinelID != "" && r.Label != LabelAccepted && r.Label != LabelPending
	})
}

func countVerdicts(reports []Report) (replied, accepted int) {
	all, accepting := map[string]bool{}, map[string]bool{} // one Sentinel can have several addresses
	for _, r := range reports {
		if r.SentinelID != "" {
			all[r.SentinelID] = true
		}
		if r.Label == LabelAccepted {
			accepting[r.SentinelID] = true
		}
	}
	return len(all), len(accepting)
}
