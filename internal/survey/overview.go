package survey

import "gosentinel/sentinel/status"

// Overview is what a Sentinel says of one master, after a query with Explain, in the
// figures of the HTTP API. What it does not tell is 0.
//
// Rule: O-26.
func (s *Sentinel) Overview(m *Master) status.Overview {
	f := m.Fields
	o := status.Overview{
		Name: m.Name, State: m.State(), Address: f.Address(), RunID: f["runid"], Epoch: uint64(f.Number("config-epoch")),
		Replicas: int(f.Number("num-slaves")), Sentinels: int(f.Number("num-other-sentinels")) + 1,
		Quorum: int(f.Number("quorum")), LastPongMS: f.Number("last-ok-ping-reply"),
	}
	if s.InTilt() {
		o.State = "tilt"
	}
	e := m.Explanation
	if e == nil {
		return o
	}
	o.Ready, o.Verdict, o.Why, o.Address = e.Ready, e.Verdict, e.Sentence, e.Address
	o.Sync, o.Health = e.Sync, status.HealthOf(e.ServerProblems)
	o.NeverReplied = e.NeverReplied
	if e.Service != nil {
		o.SpareHosts = e.Service.SpareHosts
	}
	if len(e.ConnectionErrors) > 0 && e.ConnectionErrors[0].Role == "master" {
		o.ConnectionError = &e.ConnectionErrors[0]
	}
	for i := range e.Reasons {
		switch r := &e.Reasons[i]; r.Code {
		case "usable":
			o.Usable, o.Needed = number(r.Data["usable"]), number(r.Data["needed"])
		case "replicas":
			for j := range r.Sub {
				if verdict := r.Sub[j].Data["verdict"]; verdict != nil && verdict != "rejected" {
					o.Promotable++
				}
			}
		}
	}
	return o
}

// InTilt reports whether it judges nothing for the time being.
func (s *Sentinel) InTilt() bool { return s.Info["sentinel_tilt"] == "1" }

// number is a value of Reason.Data, which is a float64 if it has been JSON.
func number(v any) int {
	switch v := v.(type) {
	case int:
		return v
	case float64:
		return int(v)
	}
	return 0
}
