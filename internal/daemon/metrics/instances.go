package metrics

import (
	"net"
	"slices"

	dto "github.com/prometheus/client_model/go"

	"gosentinel/sentinel/status"
)

// instances are the families of single instances.
type instances struct {
	up, pong, info, lag, promotable, hello, peer *family
	resources                                    resourceFamilies
}

func newInstances() *instances {
	of := func(name, help string, labels ...string) *family {
		return newFamily(name, help, dto.MetricType_GAUGE, labels...)
	}
	return &instances{
		resources:  newResourceFamilies("gosentinel_instance_", "master_name", "address"),
		up:         of("gosentinel_instance_up", "1 if the instance is connected and not SDOWN.", "master_name", "kind", "address"),
		pong:       of("gosentinel_instance_ping_age_seconds", "Seconds since the instance's last valid PING reply.", "master_name", "kind", "address"),
		info:       of("gosentinel_instance_info_age_seconds", "Seconds since the replica's last INFO reply.", "master_name", "kind", "address"),
		lag:        of("gosentinel_instance_replication_lag_bytes", "Replication lag of the replica.", "master_name", "address"),
		promotable: of("gosentinel_instance_promotable", "1 if the replica is eligible for promotion.", "master_name", "address"),
		hello:      of("gosentinel_instance_hello_age_seconds", "Seconds since the peer's last hello message.", "master_name", "address"),
		peer: of("redis_sentinel_peer_info", "Always 1; the labels describe a peer Sentinel.",
			"master_name", "master_address", "name", "ip", "port", "runid", "flags"),
	}
}

// fill gives all families their series.
func (x *instances) fill(all []status.Detail) (out []*dto.MetricFamily) {
	for i := range all {
		d := &all[i]
		x.up.add(is(!d.SDown), d.Name, "master", d.Address)
		x.resources.add(d.Resources, d.Name, d.Address)
		x.pong.add(float64(d.LastPongMS)/1000, d.Name, "master", d.Address)
		for k := range d.ReplicaList {
			r := &d.ReplicaList[k]
			x.up.add(is(r.State == "up"), d.Name, "replica", r.Replica)
			x.pong.add(float64(r.PingAgeMS)/1000, d.Name, "replica", r.Replica)
			if r.InfoAgeMS != nil {
				x.info.add(float64(*r.InfoAgeMS)/1000, d.Name, "replica", r.Replica)
			}
			if r.LagBytes != nil {
				x.lag.add(float64(*r.LagBytes), d.Name, r.Replica)
			}
			x.promotable.add(is(r.Verdict != "rejected"), d.Name, r.Replica)
			if r.Replica != d.Address { // a promoted replica is listed twice until the failover ends
				x.resources.add(r.Resources, d.Name, r.Replica)
			}
		}
		for k := range d.SentinelList {
			p := &d.SentinelList[k]
			host, port, _ := net.SplitHostPort(p.Address) // it was joined from these
			x.peer.add(1, d.Name, exporterAddress(d.Address), p.RunID, host, port, p.RunID, p.Flags)
			// Peers that were replaced at their address all have port 0, and a series must be unique.
			if slices.ContainsFunc(d.SentinelList[:k], func(o status.PeerDetail) bool { return o.Address == p.Address }) {
				continue
			}
			x.up.add(is(p.State == "up"), d.Name, "sentinel", p.Address)
			x.pong.add(float64(p.PongAgeMS)/1000, d.Name, "sentinel", p.Address)
			x.hello.add(float64(p.HelloAgeMS)/1000, d.Name, p.Address)
		}
	}
	for _, f := range append([]*family{x.up, x.pong, x.info, x.lag, x.promotable, x.hello, x.peer}, x.resources...) {
		if m := f.take(); m != nil {
			out = append(out, m)
		}
	}
	return out
}
