package metrics

import (
	"slices"

	dto "github.com/prometheus/client_model/go"

	"gosentinel/internal/rules/diagnosis"
	"gosentinel/sentinel/status"
)

// problemFamily has a series for each problem of the Sentinel and its masters, or is nil.
//
// Rule: O-140.
func problemFamily(v *status.Vitals, masters []status.Overview) *dto.MetricFamily {
	problems := slices.Clone(v.Problems)
	for i := range masters {
		problems = append(problems, masters[i].Problems...)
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

// diagnosisFamily has a series for each cause, or is nil.
//
// Rule: O-142.
func diagnosisFamily(v *status.Vitals, masters []status.Overview) *dto.MetricFamily {
	family := newFamily("gosentinel_diagnosis", "1 for each cause of problems.", dto.MetricType_GAUGE, "master_name", "code", "address", "host")
	seen := map[[4]string]bool{} // problems can differ only in their text
	add := func(labels [4]string) {
		if !seen[labels] {
			seen[labels] = true
			family.add(1, labels[:]...)
		}
	}
	for _, f := range v.Problems {
		add([4]string{f.Master, f.Code, f.Address, diagnosis.HostOf(f.Server)})
	}
	for i := range masters {
		if masters[i].Diagnosis == nil {
			continue
		}
		for _, p := range masters[i].Diagnosis.Problems {
			if p.Host == "" && p.Addresses != nil { // the same fault on several hosts
				for _, address := range p.Addresses {
					add([4]string{masters[i].Name, p.Code, address, diagnosis.HostOf(address)})
				}
				continue
			}
			address := ""
			if p.Addresses != nil {
				address = p.Addresses[0]
			}
			add([4]string{masters[i].Name, p.Code, address, p.Host})
		}
	}
	return family.take()
}
