package main

import (
	"errors"
	"fmt"
)

// clusterFigures are measured for each fault.
var clusterFigures = [...]struct {
	id, name string
	unit     unit
}{
	writableFigure: {"writable", "time until all shards accept writes", seconds},
	gapFigure:      {"gap", "longest gap between writes", seconds},
	lostFigure:     {"lost", "lost writes", count},
	writesFigure:   {"writes", "acknowledged writes", count},
	settledFigure:  {"settled", "time until the old masters are replicas", seconds},
}

// Places in clusterFigures.
const (
	writableFigure = iota
	gapFigure
	lostFigure
	writesFigure
	settledFigure
)

// clusterGaps names the rows that should have been filled and were not.
func (r *report) clusterGaps() error {
	var missing []error
	for _, row := range r.clusters {
		if !row.sides[0].measured() && len(row.never) == 0 {
			missing = append(missing, fmt.Errorf("%s, node timeout %v, has no figure with %v", row.fault.name, row.nodeTimeout, row.helper))
		}
	}
	return errors.Join(missing...)
}
