package syncrep

import (
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
)

// Durability finds out whether the record's master runs with appendfsync always after it has restarted. Its
// append-only file then has every acknowledged write, so it can remain the master.
//
// Rule: SY-10.
type Durability struct {
	DurableRunID string // the master process that runs with appendfsync always
	QueriedRunID string // the process that was last queried, on the connection QueriedOn
	QueriedOn    Conn
	IsPending    bool // that query is in flight
}

// BeginQuery reports whether the server at the master's address must be queried for its appendfsync settings, and
// records that query. in is its INFO on conn.
func (d *Durability) BeginQuery(master Member, in *replication.Info, conn Conn) bool {
	hasRestarted := in.RunID != master.RunID
	hasLoadedAOF := in.AOFSize != 0 && !in.Loading
	wasQueried := d.QueriedRunID == in.RunID && d.QueriedOn == conn
	if !hasRestarted || !hasLoadedAOF || wasQueried {
		return false
	}
	d.QueriedRunID, d.QueriedOn, d.IsPending = in.RunID, conn, true
	return true
}

// NoteReply records the queried process as durable if it syncs every write to disk, even during a rewrite. It returns
// false if a later query has replaced the one on conn.
func (d *Durability) NoteReply(conn Conn, v resp.Value) bool {
	if conn != d.QueriedOn {
		return false
	}
	d.IsPending = false
	settings := reply.FieldsOf(v.Unfold())
	if settings["appendfsync"] == "always" && settings["no-appendfsync-on-rewrite"] != "yes" {
		d.DurableRunID = d.QueriedRunID
	}
	return true
}
