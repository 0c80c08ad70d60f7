package main

import (
	"errors"
	"strings"
	"time"
)

// clusterFault is a simultaneous crash of masters in a Redis Cluster.
type clusterFault struct {
	name   string
	killed []string // node names
}

var clusterFaults = []clusterFault{
	{"one of three masters is killed", []string{"m1"}},
	{"two of three masters are killed", []string{"m1", "m2"}},
}

// defaultNodeTimeout is Redis's default cluster-node-timeout.
const defaultNodeTimeout = 15 * time.Second

// heal restarts the crashed nodes.
func (r *ruin) heal() error {
	var errs []error
	for _, n := range r.Nodes {
		if !n.Running() {
			errs = append(errs, n.Start())
		}
	}
	for _, n := range r.Nodes {
		errs = append(errs, n.Ready())
	}
	return errors.Join(errs...)
}

// clusterRow is one line of the table: a fault at one node timeout, with one helper.
type clusterRow struct {
	fault       clusterFault
	nodeTimeout time.Duration
	helper      helper

	sides [len(clusterFigures)]side
	never []time.Duration // runs that were given up, after so long
}

// clusterRows returns the rows to measure. A quick run has one fault and a short node timeout.
func clusterRows(o options) (rows []*clusterRow) {
	selected := clusterFaults
	helpers := []helper{alone, rescue, crash}
	nodeTimeout := defaultNodeTimeout
	if o.quick {
		selected = selected[:1]
		helpers = []helper{alone, crash}
		nodeTimeout = time.Second
	}
	for _, f := range selected {
		for _, h := range helpers {
			if o.wantsHelper(h) && strings.Contains(f.name, o.fault) {
				rows = append(rows, &clusterRow{fault: f, nodeTimeout: nodeTimeout, helper: h})
			}
		}
	}
	return rows
}
