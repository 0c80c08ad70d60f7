package replication

// Head is the highest offset that any server has reported for a master's
// replication stream.
//
// Rule: O-22.
type Head struct {
	replID string
	offset int64
}

// ObserveMaster restarts h from the master's own report, which is lower than
// earlier ones if the master has lost data.
func (h *Head) ObserveMaster(in *Info) { *h = Head{in.ReplID, in.MasterOffset} }

// ObserveReplica advances h, so that replicas are compared with each other while
// the master does not reply. Offsets of another stream are not comparable.
func (h *Head) ObserveReplica(in *Info) {
	if in.Offset > h.offset && (h.replID == "" || h.replID == in.ReplID) {
		*h = Head{in.ReplID, in.Offset}
	}
}

// Ahead is how many bytes h is past a replica's offset. It is an upper bound of the
// lag: it includes everything written since that offset was reported.
func (h Head) Ahead(offset int64) int64 { return max(0, h.offset-max(0, offset)) }

// Lag measures how many bytes a replica lacks of what had been written before it
// was queried. Writes made between two samples therefore never count as lag.
//
// Rule: O-22.
type Lag struct {
	target Head // when the pending query was sent
	bytes  int64
}

// Query records that the replica is being queried for its offset.
func (l *Lag) Query(h Head) { l.target = h }

// Reply completes the measurement that Query began.
func (l *Lag) Reply(offset int64) { l.bytes = l.target.Ahead(offset) }

// Bytes is the result of the last complete measurement.
func (l *Lag) Bytes() int64 { return l.bytes }
