package conf

// origins records what the operator configured.
type origins struct{}
