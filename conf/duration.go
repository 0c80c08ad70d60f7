package conf

import (
	"fmt"
	"strings"
	"time"

	"gosentinel/internal/wire/syntax"
)

// plausibleDuration is the range outside which a duration probably has the wrong unit.
type plausibleDuration struct {
	least, most time.Duration // most is 0 if the setting's own limit is plausible
	tooShort    string        // the consequence of a shorter value
	tooLong     string
}

// plausibleDurations has every setting that takes a duration, by its name in a file. The proxy's
// lease is absent, because all its valid values are plausible.
var plausibleDurations = map[string]plausibleDuration{
	"down-after-milliseconds": {least: slowestGoodPing, most: time.Hour,
		tooShort: "a healthy master that is briefly busy will be failed over", tooLong: "a failed master will not be replaced for that long"},
	"failover-timeout": {least: time.Second, most: 24 * time.Hour,
		tooShort: "failovers can time out before they complete", tooLong: "a stalled failover can block the next attempt for that long"},
	"master-reboot-down-after-period": {least: time.Second, most: 24 * time.Hour,
		tooShort: "a restarted master has almost no time to load its data", tooLong: "a master that keeps loading will not be replaced for that long"},
	"failover-limit": {least: time.Minute, most: 7 * 24 * time.Hour,
		tooShort: "the period is too short to limit repeated failovers", tooLong: "automatic failover can stay blocked for that long"},
	"hold-while-streaming": {least: time.Second, tooShort: "it hardly delays a failover"},
	"refused-after":        {least: 200 * time.Millisecond, tooShort: "even a quick restart of the master causes a failover"},
	"unreachable-after":    {least: time.Second, tooShort: "a brief network outage causes a failover"},
	"wait-for-best-copy":   {least: time.Second, tooShort: "a server that has newer data has almost no time to return"},
	"drain":                {least: 100 * time.Millisecond, tooShort: "clients have almost no time to finish before a shutdown"},
	"hold":                 {least: 100 * time.Millisecond, tooShort: "requests fail before a new master can be promoted"},
}

// DurationWarning returns a warning if value is valid but implausible for a setting, and otherwise
// "". The name may have the prefix gosentinel-. A value without a unit is in milliseconds, and 0
// is always plausible, because it disables a setting.
//
// Rule: C-163.
func DurationWarning(name, value string) string {
	limits, known := plausibleDurations[strings.TrimPrefix(name, ownOption)]
	d, err := syntax.Duration(value, time.Millisecond)
	switch {
	case !known || err != nil || d == 0:
		return ""
	case d < limits.least:
		return fmt.Sprintf("%s is only %d ms, so %s", name, d.Milliseconds(), limits.tooShort)
	case limits.most > 0 && d > limits.most:
		return fmt.Sprintf("%s is %s, so %s", name, d, limits.tooLong)
	}
	return ""
}

// ReviewProxyDurations adds the warnings about implausible durations in a proxy's file.
func (r *Report) ReviewProxyDurations() {
	v := &reviewer{Report: r}
	for _, p := range r.lines {
		words, _ := syntax.Words(p.text())
		if len(words) == 2 {
			v.duration(p, lower(words[0]), words)
		}
	}
}

// durations warns about each line whose duration is implausible.
func (r *reviewer) durations() {
	for _, s := range r.stated {
		words := s.words
		if words[0] == ownPrefix {
			words = append([]string{ownPrefix}, ownWords(s.text())...) // without a trailing comment
		}
		if len(words) < 3 || words[0] != "sentinel" && words[0] != ownPrefix {
			continue
		}
		name := lower(words[1])
		if len(words) > 4 && (name == ownProxy || name == "cluster-set") {
			name = lower(words[3])
		}
		option := FindOption(name)
		if option != nil {
			name = option.Name // it may be an alias
		}
		r.duration(s.place, name, words)
	}
}

// duration warns if the last of the words of a line is implausible for a setting.
func (r *reviewer) duration(at place, name string, words []string) {
	last := len(words) - 1
	d, _ := syntax.Duration(words[last], time.Millisecond)
	hasOwnWarning := name == "down-after-milliseconds" && d < slowestGoodPing // down-after-short
	warning := DurationWarning(name, words[last])
	if warning != "" && !hasOwnWarning {
		r.warn(at, word(last), "implausible-duration", "a number without a unit is in milliseconds", "%s", warning)
	}
}
