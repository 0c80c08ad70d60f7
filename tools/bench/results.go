package main

import (
	"encoding/csv"
	"fmt"
	"io"
	"slices"
	"strconv"

	"gosentinel/internal/testkit/testbed"
)

// The variants that a measure of Sentinels compares. Proxy and cluster measures have more.
const (
	variantOurs = "gosentinel"
	variantPeer = "peer Sentinel"
)

// result is one row of the data file: the samples of one measure for one variant.
type result struct {
	subject          string // the name that -rows takes
	id               string
	measure          string
	unit             unit
	variant          string
	samples          int
	median, p95, max float64 // 0 without samples; p95 and max are 0 if they were not recorded
	min              float64 // 0 if it was not recorded
	note             string  // why samples are missing
	setup            string  // versions, machine and arguments of the run
}

var resultColumns = []string{"subject", "id", "measure", "unit", "variant", "samples", "median", "p95", "max", "min", "note", "setup"}

// results returns the rows of the subjects that this run was asked to measure.
func (r *report) results() (all []result) {
	add := func(row result, s side) {
		if !slices.Contains(r.rows, row.subject) || !s.measured() && s.note == "" {
			return
		}
		if row.samples, row.note, row.setup = len(s.samples), s.note, r.setup; s.measured() {
			row.median, row.p95, row.max = s.median(), s.p95(), quantile(s.samples, 100)
			row.min = slices.Min(s.samples)
		}
		all = append(all, row)
	}
	for _, m := range r.measures {
		row := result{subject: m.filledBy(), id: m.id, measure: m.subject + ": " + m.name, unit: m.unit}
		row.variant = variantPeer
		add(row, m.sides[testbed.Original])
		row.variant = variantOurs
		add(row, m.sides[testbed.Ours])
	}
	for _, m := range r.address {
		for _, w := range m.ways {
			add(result{subject: m.filledBy(), id: m.id, measure: m.subject + ": " + m.name, unit: m.unit, variant: w.String()}, m.sides[w])
		}
	}
	for _, row := range r.clusters {
		for k, figure := range clusterFigures {
			s := row.sides[k]
			if k == writableFigure && len(row.never) > 0 {
				s.note = fmt.Sprintf("not within %g s in %d of %d runs", row.never[0].Seconds(), len(row.never), len(row.never)+len(s.samples))
			}
			id := fmt.Sprintf("%s/%d/%s", row.fault.name, row.nodeTimeout.Milliseconds(), figure.id)
			add(result{subject: clusterName, id: id, measure: figure.name, unit: figure.unit, variant: row.helper.String()}, s)
		}
	}
	return all
}

// merge replaces the subjects that fresh contains and keeps the stored rows of all others,
// so that a change needs to rerun only the subjects that it affects. A measure that has moved
// to another subject is replaced too.
func merge(stored, fresh []result) []result {
	all := slices.DeleteFunc(slices.Clone(stored), func(old result) bool {
		return slices.ContainsFunc(fresh, func(r result) bool { return r.subject == old.subject || r.id == old.id })
	})
	all = append(all, fresh...)
	order := allNames()
	slices.SortStableFunc(all, func(a, b result) int { return slices.Index(order, a.subject) - slices.Index(order, b.subject) })
	return all
}

func writeResults(w io.Writer, all []result) error {
	records := [][]string{resultColumns}
	for _, r := range all {
		number := func(v float64) string {
			if r.samples == 0 || v == 0 && r.median != 0 {
				return ""
			}
			rounded, _ := strconv.ParseFloat(strconv.FormatFloat(v, 'g', 5, 64), 64)
			return strconv.FormatFloat(rounded, 'f', -1, 64)
		}
		records = append(records, []string{r.subject, r.id, r.measure, string(r.unit), r.variant, strconv.Itoa(r.samples),
			number(r.median), number(r.p95), number(r.max), number(r.min), r.note, r.setup})
	}
	return csv.NewWriter(w).WriteAll(records)
}

func readResults(from io.Reader) (all []result, err error) {
	records, err := csv.NewReader(from).ReadAll()
	if err != nil {
		return nil, err
	}
	if len(records) == 0 || !slices.Equal(records[0], resultColumns) {
		return nil, fmt.Errorf("the first line must name the columns %v", resultColumns)
	}
	for i, f := range records[1:] {
		var numbers [5]float64
		for k, text := range f[5:10] {
			if text == "" {
				continue
			}
			if numbers[k], err = strconv.ParseFloat(text, 64); err != nil {
				return nil, fmt.Errorf("line %d, column %s: %w", i+2, resultColumns[5+k], err)
			}
		}
		all = append(all, result{subject: f[0], id: f[1], measure: f[2], unit: unit(f[3]), variant: f[4],
			samples: int(numbers[0]), median: numbers[1], p95: numbers[2], max: numbers[3], min: numbers[4], note: f[10], setup: f[11]})
	}
	return all, nil
}

func find(all []result, id, variant string) (result, bool) {
	k := slices.IndexFunc(all, func(r result) bool { return r.id == id && r.variant == variant })
	if k < 0 {
		return result{}, false
	}
	return all[k], true
}

// value is the median, or the reason why there is none.
func (r result) value() string {
	if r.samples == 0 {
		return r.note
	}
	return r.unit.format(r.median)
}

// withRange adds the lowest and the highest sample, if both are known and differ.
func (r result) withRange() string {
	if r.min == 0 || r.min == r.max {
		return r.value()
	}
	return fmt.Sprintf("%s (%s–%s)", r.value(), r.unit.format(r.min), r.unit.format(r.max))
}

// ratio is how many times better ours is than peer, by the medians, or "" if they cannot be compared.
func ratio(ours, peer result) string {
	if ours.median <= 0 || peer.median <= 0 {
		return ""
	}
	v := peer.median / ours.median
	if ours.unit.moreIsBetter() {
		v = 1 / v
	}
	if v >= 10 {
		return fmt.Sprintf("%.0f×", v)
	}
	return fmt.Sprintf("%.2f×", v)
}
