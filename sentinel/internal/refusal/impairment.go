package refusal

// Impairment is a reason for which a master that is up does not serve its clients.
//
// Rule: O-32.
type Impairment string

func (r Impairment) String() string { return string(r) }

// Impairments that have no values.
const (
	Loading    Impairment = "the master is loading its data set and rejects commands (LOADING)"
	NoReplicas Impairment = "the master rejects writes (NOREPLICAS): it has no good replica for min-replicas-to-write"
)

// SeedIsReplica means that the server which the configuration names as the master follows another.
type SeedIsReplica struct{ Source string }

func (r SeedIsReplica) String() string { return "the configured master is a replica of " + r.Source }

// NeverReplied means that the master has sent no reply, although no connection has failed.
type NeverReplied struct{ Master string }

func (r NeverReplied) String() string {
	return "master " + r.Master + " has not replied since monitoring began"
}
