package conf

import (
	"fmt"
	"strconv"
	"time"

	"gosentinel/internal/wire/syntax"
)

// The values of lost-master: what follows when the master has restarted with less data.
const (
	LostMasterAuto     = "auto"     // fail over if the loss is certain
	LostMasterReport   = "report"   // only report the loss
	LostMasterFailover = "failover" // also fail over if a loss is possible
)

const (
	lostMasterOption  = ownOption + "lost-master"
	dataHistoryOption = ownOption + "data-history"
	// lostMasterAutoLine is how a state file says "lost-master auto".
	lostMasterAutoLine = "lost-master-auto"
)

// Wait is a time limit. The zero value selects the default of its option.
type Wait struct {
	Set     bool
	Forever bool
	Time    time.Duration // whole milliseconds, if Set and not Forever
}

// maxWait is the longest finite Wait.
const maxWait = 24 * time.Hour

type waitField struct{ at[Wait] }

func (f waitField) load(r *optionReader, values []string) string {
	switch lower(values[0]) {
	case "default":
		*f.at(r.Options) = Wait{}
	case "forever":
		*f.at(r.Options) = Wait{Set: true, Forever: true}
	default:
		limit, err := syntax.Millis(values[0], 0, maxWait)
		if err != nil {
			return fmt.Sprintf("%s, or default or forever", err)
		}
		*f.at(r.Options) = Wait{Set: true, Time: limit}
	}
	return ""
}

func (f waitField) Set(o *Options, values []string) (bad string, ok bool) {
	return values[0], f.load(&optionReader{Options: o}, values) == ""
}

func (f waitField) append(b []byte, o *Options, _ func([]byte, string) []byte) []byte {
	wait := *f.at(o)
	switch {
	case !wait.Set:
		return append(b, "default"...)
	case wait.Forever:
		return append(b, "forever"...)
	default:
		return strconv.AppendInt(b, wait.Time.Milliseconds(), 10)
	}
}

// learnedWord is state that the Sentinel maintains and checks, so SENTINEL SET cannot change it.
type learnedWord struct{ oneWord[string] }

func (learnedWord) Set(_ *Options, values []string) (bad string, ok bool) { return values[0], false }
