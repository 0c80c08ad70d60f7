package sim

import "slices"

// countExemption records that a check has applied the named exemption in this run.
func (k *checker) countExemption(name string) {
	if !slices.Contains(k.otherExemptions, name) {
		k.otherExemptions = append(k.otherExemptions, name)
	}
}

// UsedExemptions returns the sorted names of the exemptions that any checker has applied in this run.
func (w *World) UsedExemptions() []string {
	names := slices.Clone(w.check.otherExemptions)
	for name := range w.CopyCounts().Exempt { // any order: sorted below
		names = append(names, string(name))
	}
	for exemption, name := range map[Exemption]string{ExemptForced: "lease-forced", ExemptMinority: "lease-minority", ExemptLostVote: "lease-lost-vote"} { // any order
		if w.LeaseExemptions()&exemption != 0 {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
