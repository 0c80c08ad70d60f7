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

// format writes a value to about three digits, without its unit. Only rates are abbreviated.
func (u unit) format(v float64) string {
	switch a := math.Abs(v); {
	case u == perSecond && a >= 1e6:
		return fmt.Sprintf("%.2fM", v/1e6)
	case u == perSecond && a >= 1e4:
		return fmt.Sprintf("%.0fk", v/1e3)
	case u == count || a >= 100:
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

func inMS(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
