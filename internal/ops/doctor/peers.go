package doctor

import "slices"

// brokenLink is a peer's report that a Sentinel is down.
type brokenLink struct {
	from     *Sentinel
	cause    string
	rejected bool // the Sentinel replies, but does not accept the peer's login
}

// brokenLinks returns one report from each peer that considers s down.
func (l *look) brokenLinks(s *Sentinel) (links []brokenLink) {
	isDown := func(f Fields) bool {
		sameID := s.RunID != "" && f["runid"] == s.RunID
		return (sameID || f.Address() == s.Address) && f.Down()
	}
	for i := range l.Sentinels {
		peer := &l.Sentinels[i]
		for _, m := range peer.Masters {
			k := slices.IndexFunc(m.Sentinels, isDown)
			if k >= 0 {
				links = append(links, diagnoseLink(peer, m, m.Sentinels[k]))
				break
			}
		}
	}
	return links
}

func diagnoseLink(from *Sentinel, m Master, down Fields) brokenLink {
	e, known := m.ConnectionErrors[down.Address()]
	if known {
		return brokenLink{from: from, cause: e.Text, rejected: e.Fault == faultAuth}
	}
	// Redis Sentinel gives no cause, but a reply after the last valid one was an error.
	return brokenLink{from: from, cause: "no valid reply", rejected: down.Millis("last-ping-reply") < down.Millis("last-ok-ping-reply")}
}

// lockedOut returns the peers whose login s rejects.
func (l *look) lockedOut(s *Sentinel) (peers []*Sentinel) {
	unreachable := s.Refusal != "" && s.Code == ""
	if s.Open || unreachable {
		return nil
	}
	for _, link := range l.brokenLinks(s) {
		if link.rejected {
			peers = append(peers, link.from)
		}
	}
	return peers
}

// reportPartitioned reports the peers that cannot reach s, although doctor can.
//
// Rule: O-131.
func (l *look) reportPartitioned(s *Sentinel) {
	var peers, evidence []string
	for _, link := range l.brokenLinks(s) {
		peers = append(peers, link.from.Address)
		evidence = append(evidence, quote(link.from.Address, "connection to "+s.Address, link.cause))
	}
	if peers == nil {
		return
	}
	l.find(Error, s.Address, "this Sentinel replies to doctor, but "+list(peers)+" cannot reach it",
		note("look for a network partition: check the routes and firewalls between these hosts"), evidence...)
}
