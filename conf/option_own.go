package conf

import (
	"fmt"
	"strconv"
	"time"

	"gosentinel/internal/wire/syntax"
)

// quantity is a number that, unlike those of Redis's options, may have a unit.
type quantity[T int | time.Duration] struct {
	number[T]
	parse func(string) (T, error)
}

func count(a at[int], most int64) field {
	return quantity[int]{number[int]{at: a, unit: 1}, func(s string) (int, error) {
		n, err := syntax.Int(s, 0, most)
		return int(n), err
	}}
}

func byteCount(a at[int], most int64) field {
	return quantity[int]{number[int]{at: a, unit: 1}, func(s string) (int, error) {
		n, err := syntax.Size(s, 0, most)
		return int(n), err
	}}
}

// maxDelay bounds the options that advance or postpone a failover.
const maxDelay = 10 * time.Minute

// delay is 0 for off, or a time from least to maxDelay.
func delay(a at[time.Duration], least time.Duration) field {
	return quantity[time.Duration]{number[time.Duration]{at: a, unit: time.Millisecond}, func(s string) (time.Duration, error) {
		if d, err := syntax.Duration(s, time.Millisecond); err == nil && d == 0 {
			return 0, nil
		}
		d, err := syntax.Millis(s, least, maxDelay)
		if err != nil {
			return 0, fmt.Errorf("%w; 0 disables it", err)
		}
		return d, nil
	}}
}

func (q quantity[T]) load(r *optionReader, values []string) string {
	v, err := q.parse(values[0])
	if err != nil {
		return err.Error()
	}
	*q.at(r.Options) = v
	return ""
}

func (q quantity[T]) Set(o *Options, values []string) (bad string, ok bool) {
	return values[0], q.load(&optionReader{Options: o}, values) == ""
}

// Maintenance says until when automatic failover of a master is suspended, as set by the Sentinel By
// at Stamp. The zero value means that it was never set.
//
// Rule: G-82.
type Maintenance struct {
	End   int64  // Unix ms; 0 = it is over
	Stamp int64  // Unix ms; the greater wins
	By    string // run id; of equal stamps the greater wins
}

// maintenance is kept by the file and changed by its own command only.
type maintenance struct{}

func (maintenance) load(r *optionReader, values []string) string {
	end, ok := parseInt(values[0])
	stamp, alsoOK := parseInt(values[1])
	if !ok || !alsoOK || end < 0 || stamp < 1 || !ValidRunID(values[2]) {
		return msgInt
	}
	r.Maintenance = Maintenance{end, stamp, values[2]}
	return ""
}

func (maintenance) Set(_ *Options, values []string) (bad string, ok bool) { return values[0], false }

func (maintenance) append(b []byte, o *Options, word func([]byte, string) []byte) []byte {
	b = append(strconv.AppendInt(b, o.Maintenance.End, 10), ' ')
	b = append(strconv.AppendInt(b, o.Maintenance.Stamp, 10), ' ')
	return word(b, o.Maintenance.By)
}

func (maintenance) isSet(o *Options) bool { return o.Maintenance != Maintenance{} }
func (maintenance) reset(o *Options)      { o.Maintenance = Maintenance{} }

// FailoverLimit is how many automatic failovers a master may have within a time; the
// zero value: as many as it needs.
//
// Rule: G-83.
type FailoverLimit struct {
	Most   int
	Within time.Duration
}

// MostFailovers is the highest FailoverLimit: the times of so many are remembered.
const MostFailovers = 64

// failoverLimit is written `<most> <ms>`.
type failoverLimit struct{}

func (f failoverLimit) load(r *optionReader, values []string) string {
	if _, ok := f.Set(r.Options, values); !ok {
		return "expected a count up to " + strconv.Itoa(MostFailovers) + " and a period, such as 3 1h"
	}
	return ""
}

func (failoverLimit) Set(o *Options, values []string) (bad string, ok bool) {
	most, err := syntax.Int(values[0], 0, MostFailovers)
	if err != nil {
		return values[0], false
	}
	within, err := syntax.Millis(values[1], 0, MaxNumber*time.Millisecond)
	if err != nil {
		return values[1], false
	}
	o.FailoverLimit = FailoverLimit{int(most), within}
	if most == 0 || within == 0 {
		o.FailoverLimit = FailoverLimit{}
	}
	return "", true
}

func (failoverLimit) append(b []byte, o *Options, _ func([]byte, string) []byte) []byte {
	b = append(strconv.AppendInt(b, int64(o.FailoverLimit.Most), 10), ' ')
	return strconv.AppendInt(b, int64(o.FailoverLimit.Within/time.Millisecond), 10)
}

func (failoverLimit) isSet(o *Options) bool { return o.FailoverLimit != FailoverLimit{} }
func (failoverLimit) reset(o *Options)      { o.FailoverLimit = FailoverLimit{} }
