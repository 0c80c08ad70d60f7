package sentinel

import "gosentinel/sentinel/status"

// Vitals returns the health and counters of this Sentinel itself, for probes and metrics. It changes nothing.
//
// Rule: O-7.
func (c *Core) Vitals() status.Vitals {
	v := status.Vitals{
		RunID: c.myID, Epoch: uint64(c.epoch), Masters: len(c.masters), Tilt: c.tilt, SaveError: c.diskProblem().String(), DiskSick: c.disk.Blocking,
		ScriptsRunning: c.scripts.Running(), ScriptsQueued: len(c.scripts.Jobs()), Simulated: int(c.simulate), Resolve: c.resolveHostnames, Counts: c.counts,
	}
	v.Problems = c.publicProblems(c.processFindings())
	if len(c.masters) > 0 {
		v.Group, v.Announced = c.adviceGroup(c.masters[0]), c.ownName(c.masters[0]) // the first master represents the deployment
	}
	v.Tilts = uint64(c.tilts)
	if c.tilt {
		v.TiltSince = c.now.Mono - c.tiltAt
	}
	for _, m := range c.masters {
		m.eachInstance(func(i *instance) {
			of := [...]*status.LinkCounts{kindMaster: &v.MasterLinks, kindReplica: &v.ReplicaLinks, kindPeer: &v.SentinelLinks}[i.kind]
			switch i.link.cmd.state {
			case connUp:
				of.Up++
			case connOpening:
				of.Opening++
			default:
				of.Closed++
			}
		})
	}
	return v
}
