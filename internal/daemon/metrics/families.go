package metrics

import (
	dto "github.com/prometheus/client_model/go"

	"gosentinel/internal/wire/escape"
)

// family is a metric with a series for each row of something. Its memory is used
// again at the next scrape: with thousands of masters that is what a scrape costs.
//
// Rule: O-25.
type family struct {
	out   dto.MetricFamily
	names []string
	cells []*cell
	used  int
}

// cell is one series. With thousands of masters there are very many: it has what it
// needs and no more.
type cell struct {
	metric dto.Metric
	value  float64
	pairs  []dto.LabelPair
	texts  []string // values of the labels
}

func newFamily(name, help string, kind dto.MetricType, labels ...string) *family {
	f := &family{names: labels}
	f.out.Name, f.out.Help, f.out.Type = &name, &help, &kind
	return f
}

// add appends a series. Label values may contain any bytes.
//
// Rule: O-26a.
func (f *family) add(value float64, labels ...string) {
	if f.used == len(f.cells) {
		f.cells = append(f.cells, f.newCell())
	}
	c := f.cells[f.used]
	f.used++
	c.value = value
	for i := range min(len(c.texts), len(labels)) {
		c.texts[i] = escape.Encode(labels[i])
	}
}

// newCell makes a series whose parts point to each other once and for all.
func (f *family) newCell() *cell {
	c := &cell{pairs: make([]dto.LabelPair, len(f.names)), texts: make([]string, len(f.names))}
	c.metric.Label = make([]*dto.LabelPair, len(f.names))
	for i := range f.names {
		c.pairs[i].Name, c.pairs[i].Value = &f.names[i], &c.texts[i]
		c.metric.Label[i] = &c.pairs[i]
	}
	if f.out.GetType() == dto.MetricType_COUNTER {
		c.metric.Counter = &dto.Counter{Value: &c.value}
	} else {
		c.metric.Gauge = &dto.Gauge{Value: &c.value}
	}
	return c
}

// take returns the family's current series, or nil if it has none, and resets it.
func (f *family) take() *dto.MetricFamily {
	f.out.Metric = f.out.Metric[:0]
	for _, c := range f.cells[:f.used] {
		f.out.Metric = append(f.out.Metric, &c.metric)
	}
	if f.used == 0 {
		return nil
	}
	f.used = 0
	return &f.out
}
