package survey

import (
	"context"
	"time"

	"gosentinel/sentinel/status"
)

// Views are what each Sentinel says of one master, in the form that programs
// read.
//
// Rule: O-26.
type Views struct {
	Master    string        `json:"master"`
	At        status.Moment `json:"at"`
	Sentinels []View        `json:"sentinels"`
}

// View is what one Sentinel says. What is not known is absent.
type View struct {
	Address      string     `json:"address"`
	RunID        string     `json:"run_id,omitempty"`
	Kind         string     `json:"kind,omitempty"` // Ours or Original
	Version      string     `json:"version,omitempty"`
	Valkey       bool       `json:"valkey,omitempty"` // Kind is Original for both Redis and Valkey
	Error        string     `json:"error,omitempty"`  // why it could not be asked
	CurrentEpoch uint64     `json:"current_epoch,omitempty"`
	ConfigEpoch  *int64     `json:"config_epoch,omitempty"` // 0 is one, too
	Master       string     `json:"master,omitempty"`       // host:port
	State        string     `json:"state,omitempty"`        // as Master.State
	Vote         string     `json:"vote,omitempty"`         // the run id of the leader it voted for last, as the others tell it
	VoteEpoch    int64      `json:"vote_epoch,omitempty"`
	Disagrees    bool       `json:"disagrees,omitempty"` // it names another master or config epoch than most
	Instances    []Instance `json:"instances,omitempty"`
}

// Instance is how a Sentinel sees an instance or another Sentinel.
type Instance struct {
	Address    string `json:"address"`
	Kind       string `json:"kind"` // master, replica or sentinel
	RunID      string `json:"run_id,omitempty"`
	State      string `json:"state"` // up, suspected or disconnected
	LastPongMS int64  `json:"last_pong_ms"`
	// NeverReplied means that LastPongMS counts from the start of monitoring instead.
	NeverReplied bool `json:"never_replied,omitempty"`
}

// Views asks the Sentinels at these addresses, and no others, for one master.
func (a *Asker) Views(ctx context.Context, master string, addresses []string) Views {
	q := Query{Only: true, Masters: []string{master}, Deep: true, Explain: true}
	query := func(address string) Sentinel { return a.Sentinel(ctx, address, q) }
	return (&Survey{At: time.Now(), Sentinels: each(addresses, query)}).Views(master)
}

// Views gives what a Deep query has found out about one master.
func (s *Survey) Views(master string) Views {
	t := s.table(master)
	v := Views{Master: master, At: status.Moment(s.At.UnixMilli()), Sentinels: make([]View, len(s.Sentinels))}
	for i := range s.Sentinels {
		v.Sentinels[i] = viewOf(&s.Sentinels[i])
	}
	for _, r := range t.Rows {
		if r.Master == nil {
			continue
		}
		for i := range v.Sentinels {
			if v.Sentinels[i].Address == r.Sentinel.Address {
				v.Sentinels[i].fill(r)
			}
		}
		for _, peer := range r.Master.Sentinels {
			v.hearVote(peer)
		}
	}
	return v
}

func viewOf(s *Sentinel) View {
	isValkey := s.Kind() != Ours && s.Info["valkey_version"] != "" // gosentinel can report that field too
	v := View{Address: s.Address, RunID: s.RunID, Kind: s.Kind(), Version: s.Version(), Valkey: isValkey}
	if s.Err != nil {
		v.Error = Reason(s.Err)
	}
	return v
}

// fill adds what the Sentinel says of the master.
func (v *View) fill(r Row) {
	m := r.Master
	v.Master = m.Fields.Address()
	if epoch, known := m.Fields.Int("config-epoch"); known {
		v.ConfigEpoch = &epoch
	}
	v.State, v.Disagrees = m.State(), r.Disagrees
	if m.Explanation != nil {
		v.CurrentEpoch = m.Explanation.CurrentEpoch
	}
	v.Instances = append(v.Instances, instanceOf(m.Fields, "master"))
	for _, f := range m.Replicas {
		v.Instances = append(v.Instances, instanceOf(f, "replica"))
	}
	for _, f := range m.Sentinels {
		v.Instances = append(v.Instances, instanceOf(f, "sentinel"))
	}
}

func instanceOf(f Fields, kind string) Instance {
	state := "up"
	switch {
	case f.Has("s_down"):
		state = "suspected"
	case f.Has("disconnected"):
		state = "disconnected"
	}
	return Instance{Address: f.Address(), Kind: kind, RunID: f["runid"], State: state, LastPongMS: f.Number("last-ok-ping-reply"), NeverReplied: neverReplied(f)}
}

// hearVote takes what a Sentinel tells of the vote of another.
func (v *Views) hearVote(peer Fields) {
	epoch, known := peer.Int("voted-leader-epoch")
	if !known || peer["voted-leader"] == "?" || peer["runid"] == "" {
		return
	}
	for i := range v.Sentinels {
		if s := &v.Sentinels[i]; s.RunID == peer["runid"] && epoch > s.VoteEpoch {
			s.Vote, s.VoteEpoch = peer["voted-leader"], epoch
		}
	}
}
