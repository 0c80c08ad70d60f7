package replies

import (
	"cmp"
	"time"

	"gosentinel/conf"
	"gosentinel/quorum"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/resptable"
)

// This file has the rows of SENTINEL MASTERS, REPLICAS and SENTINELS. The names and the order of their fields are those
// of Redis Sentinel, because clients parse them.
//
// Rule: K-2.1.

// Flags is the state of an instance that the field flags shows.
type Flags struct {
	Kind                                string // master, slave or sentinel
	IsSDown, IsDisconnected, IsKillSent bool

	// Of a master.
	IsODown, HasRebooted                   bool
	IsFailingOver, IsManual, IsCoordinated bool
	// Of a replica.
	IsPromoted                                     bool
	IsReconfSent, IsReconfInProgress, IsReconfDone bool
	// Of a peer.
	ReportsMasterDown bool
}

// Append appends the comma-separated flags to out, which must be empty.
func (f Flags) Append(out []byte) []byte {
	add := func(set bool, flag string) {
		if !set {
			return
		}
		if len(out) > 0 {
			out = append(out, ',')
		}
		out = append(out, flag...)
	}
	add(f.IsSDown, "s_down")
	add(f.IsODown, "o_down")
	add(true, f.Kind)
	add(f.IsDisconnected, "disconnected")
	add(f.ReportsMasterDown, "master_down")
	add(f.IsFailingOver, "failover_in_progress")
	add(f.IsPromoted, "promoted")
	add(f.IsReconfSent, "reconf_sent")
	add(f.IsReconfInProgress, "reconf_inprog")
	add(f.IsReconfDone, "reconf_done")
	isForced := f.IsFailingOver && f.IsManual
	add(isForced, "force_failover")
	add(isForced && f.IsCoordinated, "coordinated_failover")
	add(f.IsKillSent, "script_kill_sent")
	add(f.HasRebooted, "master_reboot")
	return out
}

// Instance has the fields that masters, replicas and peers share.
type Instance struct {
	Name, Host, RunID          string
	Port                       int
	Flags                      Flags
	PendingCommands, LinkUsers int
	DownAfter                  time.Duration

	IsPingPending            bool
	PingPendingFor           time.Duration // counts only if IsPingPending
	SinceOKReply, SinceReply time.Duration

	// Each of these counts only if its flag is set.
	SDownFor, ODownFor time.Duration
	FailoverState      string
}

func (i *Instance) startRow(t *resptable.Table) {
	t.StartRow()
	t.Str("name", i.Name)
	t.Str("ip", i.Host)
	t.Int("port", int64(i.Port))
	t.Str("runid", i.RunID)
	var flags [128]byte
	t.Bytes("flags", i.Flags.Append(flags[:0]))
	t.Int("link-pending-commands", int64(i.PendingCommands))
	t.Int("link-refcount", int64(i.LinkUsers))
	if i.Flags.IsFailingOver {
		t.Str("failover-state", i.FailoverState)
	}
	unanswered := time.Duration(0)
	if i.IsPingPending {
		unanswered = i.PingPendingFor
	}
	t.Int("last-ping-sent", unanswered.Milliseconds())
	t.Int("last-ok-ping-reply", i.SinceOKReply.Milliseconds())
	t.Int("last-ping-reply", i.SinceReply.Milliseconds())
	if i.Flags.IsSDown {
		t.Int("s-down-time", i.SDownFor.Milliseconds())
	}
	if i.Flags.IsODown {
		t.Int("o-down-time", i.ODownFor.Milliseconds())
	}
	t.Int("down-after-milliseconds", i.DownAfter.Milliseconds())
}

// Server adds the fields that come from INFO, which only masters and replicas have.
type Server struct {
	Instance
	InfoAgeMS int64
	Role      string
	RoleFor   time.Duration
}

func (s *Server) startRow(t *resptable.Table) {
	s.Instance.startRow(t)
	t.Int("info-refresh", s.InfoAgeMS)
	t.Str("role-reported", s.Role)
	t.Int("role-reported-time", s.RoleFor.Milliseconds())
}

// Master is a row of SENTINEL MASTERS.
type Master struct {
	Server
	ConfigEpoch     quorum.Epoch
	Replicas, Peers int
	Options         *conf.Options
}

// StartRow writes the row but does not end it, so that the caller can add optional fields.
func (m *Master) StartRow(t *resptable.Table) {
	m.startRow(t)
	t.Epoch("config-epoch", m.ConfigEpoch)
	t.Int("num-slaves", int64(m.Replicas))
	t.Int("num-other-sentinels", int64(m.Peers))
	all := conf.AllOptions()
	for i := range all {
		if o := &all[i]; o.Shown {
			t.Option(o, m.Options)
		}
	}
}

// Options returns, by name, the options that a master's row shows, including those that are unset.
func Options(options *conf.Options) map[string]string {
	values := map[string]string{}
	for _, o := range conf.AllOptions() {
		if o.Shown || o.Name == "down-after-milliseconds" { // not Shown only because every instance's row has it
			values[o.Name] = string(o.Append(nil, options))
		}
	}
	return values
}

// Replica is a row of SENTINEL REPLICAS.
type Replica struct {
	Server
	Info *replication.Info
}

// StartRow writes the row but does not end it, so that the caller can add optional fields.
func (r *Replica) StartRow(t *resptable.Table) {
	r.startRow(t)
	t.Int("master-link-down-time", r.Info.LinkDown.Milliseconds())
	linkStatus := "err"
	if r.Info.LinkUp {
		linkStatus = "ok"
	}
	t.Str("master-link-status", linkStatus)
	t.Str("master-host", cmp.Or(r.Info.MasterHost, "?"))
	t.Int("master-port", int64(r.Info.MasterPort))
	t.Int("slave-priority", int64(r.Info.Priority))
	t.Int("slave-repl-offset", r.Info.Offset)
	t.Str("replica-announced", "1")
}

// Peer is a row of SENTINEL SENTINELS.
type Peer struct {
	Instance
	SinceHello  time.Duration
	Leader      quorum.RunID // its last known vote, or ""
	LeaderEpoch quorum.Epoch
}

// WriteRow writes the whole row.
func (p *Peer) WriteRow(t *resptable.Table) {
	p.startRow(t)
	t.Int("last-hello-message", p.SinceHello.Milliseconds())
	t.Str("voted-leader", cmp.Or(string(p.Leader), "?"))
	t.Epoch("voted-leader-epoch", p.LeaderEpoch)
	t.EndRow()
}
