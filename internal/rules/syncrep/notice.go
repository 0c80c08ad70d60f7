package syncrep

import (
	"errors"
	"slices"
	"strconv"
)

// Notice is what two Sentinels exchange about a master, in the request and in its reply.
//
// Rule: SY-9.
type Notice struct {
	RunID   string
	Setting Setting
	Record  Record
	// Voted is the epoch of the sender's latest vote.
	Voted uint64
	// Candidate says that the sender is asking for votes in that epoch.
	Candidate bool
	// Enforcing says that the sender has a record that is on, and that its asynchronous leases have ended.
	Enforcing bool
}

// NoticeWords is the number of words in a Notice.
const NoticeWords = 7

// Words encodes the notice.
func (n *Notice) Words() []string {
	return []string{
		n.RunID, strconv.Itoa(n.Setting.Replicas), flag(n.Setting.Lowered), n.Record.String(),
		strconv.FormatUint(n.Voted, 10), flag(n.Candidate), flag(n.Enforcing),
	}
}

func flag(on bool) string {
	if on {
		return "1"
	}
	return "0"
}

// ParseNotice is the inverse of Words. It ignores further words, which a later version may add.
func ParseNotice(words []string) (Notice, error) {
	if len(words) < NoticeWords {
		return Notice{}, errors.New("the notice has too few fields")
	}
	k, err := strconv.Atoi(words[1])
	voted, votedErr := strconv.ParseUint(words[4], 10, 64)
	badFlag := slices.ContainsFunc([]string{words[2], words[5], words[6]}, func(w string) bool { return w != "0" && w != "1" })
	if err != nil || votedErr != nil || k < 0 || k > MaxReplicas || badFlag || !isWord(words[0]) {
		return Notice{}, errors.New("a field of the notice is malformed")
	}
	record, err := Parse(words[3])
	return Notice{words[0], Setting{k, words[2] == "1"}, record, voted, words[5] == "1", words[6] == "1"}, err
}

// Earns reports whether a Sentinel with the record own may vote for the notice's sender in an
// epoch. Each lease quorum overlaps each majority, so the winner knows every record under which
// a proxy has acknowledged a write. A candidate that does not support the mode sends no notice.
//
// Rule: SY-7.
func (n *Notice) Earns(own *Record, epoch uint64) bool {
	return !own.On() || n.Candidate && n.Voted == epoch && n.Record.Epoch >= own.Epoch && epoch > own.Epoch
}

// Confirms reports whether the notice's sender has the record own and has not voted since.
//
// Rule: SY-13.
func (n *Notice) Confirms(own *Record) bool {
	return n.Record.Epoch == own.Epoch && n.Voted <= own.Epoch
}
