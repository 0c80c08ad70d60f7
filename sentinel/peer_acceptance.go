package sentinel

import "gosentinel/sentinel/internal/problems"

// rejectionPeriods is for how many PING periods a rejection counts. A peer that
// stops replying after one is down, which is another problem.
const rejectionPeriods = 5

// acceptance counts the voting peers of m that reject this Sentinel's credentials, and
// those whose first reply is still awaited.
//
// Rule: O-19.
func (c *Core) acceptance(m *master) (rejecting, awaited int) {
	for _, p := range m.peers {
		l := p.link
		switch {
		case !p.counts():
		case l.denied || l.complaints.IsActive(problems.Command, "PING"): // NOPERM
			if c.now.Mono-l.lastReply < rejectionPeriods*c.params.PingPeriod {
				rejecting++
			}
		case l.wellAt == 0 && l.refusedAt == never && !p.sdown:
			awaited++
		}
	}
	return rejecting, awaited
}
