package settings

import (
	"strconv"

	"gosentinel/conf"
	"gosentinel/internal/ops/admin"
)

const waitOption = "gosentinel-wait-for-best-copy"

// checkWait refuses a change after which a synchronous group or a cluster would stop waiting for the
// server that has its data. Both wait without a limit by default.
//
// Rule: O-111.
func (o *change) checkWait(m *memberSettings, isCluster bool) error {
	if o.Global || o.Force {
		return nil
	}
	wait, setsWait := o.valueAfter(m, waitOption)
	_, err := strconv.Atoi(wait)
	if err != nil {
		return nil // default or forever
	}
	replicas, setsReplicas := o.valueAfter(m, conf.SyncReplicasOption)
	k, _ := strconv.Atoi(replicas)
	switch {
	case setsWait && (k > 0 || isCluster):
		return admin.Refuse("with a duration in wait-for-best-copy, a failover of %s would not wait for the only server that has its acknowledged writes. "+
			"Add --force to accept that loss", o.Names[0])
	case setsReplicas && k > 0:
		return admin.Refuse("%s has a duration in wait-for-best-copy, so a failover could lose acknowledged writes in synchronous mode too. "+
			"Add 'wait-for-best-copy default' to this command, or --force to accept that loss", m.Address)
	}
	return nil
}

// valueAfter returns the value that an option would have on m, and whether the command assigns it.
func (o *change) valueAfter(m *memberSettings, option string) (value string, isAssigned bool) {
	value, isAssigned = o.assigned(option)
	if isAssigned {
		return value, true
	}
	return m.values[o.key(option)].value, false
}
