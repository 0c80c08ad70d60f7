package diagnose

import (
	"strconv"
	"strings"
)

// This file has the findings about settings that are missing or have no effect.

// Setting is the name of a setting that refers to servers.
type Setting string

// The settings that can match no server.
const (
	SettingCandidate  Setting = "candidate"
	SettingPreferZone Setting = "prefer-zone"
	SettingZoneOf     Setting = "zone-of"
)

// Unmatched is a line of a setting, or one zone of prefer-zone, that matches no known instance.
type Unmatched struct {
	Setting Setting
	// Key and Value are the arguments of the line. A preferred zone has only Key.
	Key, Value string
	// IsHostName says that Key has a host name that was looked up. IPs is the last successful result.
	IsHostName bool
	IPs        []string
}

// Rule: G-85, G-87.
func (s *Snapshot) findUnmatched(found *List) {
	master := s.Master.Subject
	for _, u := range s.Unmatched {
		switch u.Setting {
		case SettingCandidate:
			found.Add(CodeUnmatchedCandidate, master, "%s", u.describe("server of "+s.Group.Name))
		case SettingPreferZone:
			found.Add(CodeUnmatchedZone, master, "prefer-zone %s has no effect: no known server of %s is in that zone. Correct the name or add a zone-of line", u.Key, s.Group.Name)
		case SettingZoneOf:
			found.Add(CodeUnmatchedZone, master, "%s", u.describe("server or Sentinel"))
		}
	}
}

// describe says why the line has no effect. target is what it should have matched.
func (u Unmatched) describe(target string) string {
	var why string
	switch {
	case !u.IsHostName:
		why = "it matches no known " + target
	case len(u.IPs) == 0:
		why = "the host name does not resolve"
	default:
		why = "the host name resolves to " + strings.Join(u.IPs, ", ") + ", and no known " + target + " has that address"
	}
	return string(u.Setting) + " " + u.Key + " " + u.Value + " has no effect: " + why + ". Correct or remove the setting"
}

// Rule: G-54.
func (s *Snapshot) findIneffectiveUnreachableAfter(found *List) {
	const noEffect = "unreachable-after has no effect, because "
	switch o, master := &s.Settings, s.Master.Subject; {
	case o.UnreachableAfter == 0:
	case o.LacksTCPAcks:
		found.Add(CodeIneffectiveSetting, master, noEffect+"this system does not report TCP acknowledgements as Linux does")
	case o.UnreachableAfter >= o.DownAfter:
		found.Add(CodeIneffectiveSetting, master, noEffect+"it is not shorter than down-after-milliseconds")
	case len(s.Replicas) > 0 && len(s.Replicas) <= s.Master.ReplicasForWrites:
		found.Add(CodeIneffectiveSetting, master, noEffect+"a new master would lack a replica for sync-replicas or min-replicas-to-write")
	}
}

// findUnmappedServers reports a master that clients of the external port cannot discover, and each
// replica whose promotion would have that result.
//
// Rule: K-2.29.
func (s *Snapshot) findUnmappedServers(found *List) {
	port := s.Settings.ExternalPort
	if port == 0 {
		return
	}
	if line := s.missingExternalAddress(s.Master.Current); line != "" {
		found.Add(CodeUnmappedMaster, s.Master.Subject, "the master has no external address, so clients of external-port %d cannot discover it", port).
			Advise("Add %s and restart this Sentinel", line)
		return // the group may be meant for internal clients only
	}
	for k := range s.Replicas {
		r := &s.Replicas[k]
		mayBePromoted := !r.IsDown && r.HasReported && r.IsPromotable
		if line := s.missingExternalAddress(r.Subject); line != "" && mayBePromoted {
			found.Add(CodeUnmappedReplica, r.Subject, "replica %s has no external address, so clients of external-port %d would find no master after its promotion", r.Name, port).
				Advise("Add %s to each Sentinel's configuration, and restart them one at a time", line)
		}
	}
}

// missingExternalAddress returns the line to add, or "" for a server that has an external address.
func (s *Snapshot) missingExternalAddress(server Subject) string {
	_, _, isMapped := s.Settings.ExternalAddresses.Server(server.Host, strconv.Itoa(server.Port))
	if isMapped {
		return ""
	}
	return "'#gosentinel external-address " + server.Address() + " <host>:<port>'"
}
