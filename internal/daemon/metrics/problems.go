package metrics

import (
	"slices"

	dto "github.com/prometheus/client_model/go"

	"gosentinel/sentinel"
)

// problemFamily has a series for each problem of the Sentinel and its masters, or is nil.
//
// Rule: O-140.
func problemFamily(v *sentinel.Vitals, masters []sentinel.Overview) *dto.MetricFamily {
	problems := slices.Clone(v.Problems.List())
	for i := range masters {
		problems = append(problems, masters[i].Problems.List()...)
	}
	family := newFamily("gosentinel_problem", "1 for each finding that is a problem.", dto.MetricType_GAUGE, "master_name", "code", "address")
	seen := map[[3]string]bool{} // findings can differ only in their text
	for _, f := range problems {
		labels := [3]string{f.Master, f.Code, f.Address}
		if !seen[labels] {
			seen[labels] = true
			family.add(1, labels[:]...)
		}
	}
	return family.take()
}
