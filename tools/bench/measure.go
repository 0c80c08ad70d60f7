package main

import (
	"fmt"
	"math"
	"slices"
	"time"
)

// unit is what the samples of a measure count.
type unit string

const (
	milliseconds unit = "ms"
	seconds      unit = "s"
	perSecond    unit = "/s"
	microseconds unit = "µs"
	percent      unit = "% of a core"
	megabytes    unit = "MB"
	kilobytes    unit = "KB"
	times        unit = "times"
	count        unit = "" // of what has no halves
)

// moreIsBetter holds for speeds only.
func (u unit) moreIsBetter() bool { return u == perSecond }

// after adds the unit to a name.
func (u unit) after(name string) string {
	if u == count {
		return name
	}
	return name + ", " + string(u)
}

// format writes a value to about three digits, without its unit.
func (u unit) format(v float64) string {
	switch a := math.Abs(v); {
	case u == count && a < 1e4:
		return fmt.Sprintf("%.0f", v)
	case a >= 1e6:
		return fmt.Sprintf("%.2fM", v/1e6)
	case a >= 1e4:
		return fmt.Sprintf("%.0fk", v/1e3)
	case a >= 100:
		return fmt.Sprintf("%.0f", v)
	case a < 1 && v != 0:
		return fmt.Sprintf("%.2f", v)
	}
	return fmt.Sprintf("%.1f", v)
}

// measure is one figure that both kinds of Sentinel get.
type measure struct {
	id      string // unique
	subject string // the heading it stands under
	name    string
	unit    unit

	sides [2]side // by testbed.Kind
}

// side is what was found of one kind.
type side struct {
	samples []float64
	note    string // why there are no samples
}

func (s side) measured() bool { return len(s.samples) > 0 }

func (s side) median() float64 { return quantile(s.samples, 50) }
func (s side) p95() float64    { return quantile(s.samples, 95) }

// quantile is the smallest value that p percent of the values do not pass; v
// is not empty.
func quantile(v []float64, p int) float64 {
	s := slices.Sorted(slices.Values(v))
	return s[max(0, (len(s)*p+99)/100-1)]
}

// slope is that of the straight line that fits the points best, by least
// squares; there are at least two different x.
func slope(x, y []float64) float64 {
	var mx, my, above, below float64
	for i := range x {
		mx += x[i] / float64(len(x))
		my += y[i] / float64(len(y))
	}
	for i := range x {
		above += (x[i] - mx) * (y[i] - my)
		below += (x[i] - mx) * (x[i] - mx)
	}
	return above / below
}

// bend is how many times as steep the last step of a line is as what comes
// before it: 1 for a straight line. There must be two steps, and the first must
// rise.
func bend(x, y []float64) (b float64, ok bool) {
	last := len(x) - 1
	if last < 2 {
		return 0, false
	}
	before := slope(x[:last], y[:last])
	return (y[last] - y[last-1]) / (x[last] - x[last-1]) / before, before > 0
}

func inMS(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
