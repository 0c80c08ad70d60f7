package health

import (
	"time"

	"gosentinel/internal/wire/resp"
)

// saveSettingPeriod is how often a server without an append-only file is queried for its save setting.
const saveSettingPeriod = time.Minute

// SaveSetting tracks CONFIG GET save for one server process. INFO shows an append-only file and snapshots that were
// taken, but not whether snapshots are scheduled. Conn identifies a connection, and its zero value none.
//
// Rule: D-8.
type SaveSetting[Conn comparable] struct {
	IsDenied       bool // the server has refused the query
	SavesSnapshots bool // the setting is not empty

	queriedAt time.Duration // 0 = never
	queriedOn Conn          // the connection on which the reply is outstanding
}

// IsDue reports whether the last query is old, or its reply was lost with a connection other than the current one.
func (s *SaveSetting[Conn]) IsDue(now time.Duration, current Conn) bool {
	var none Conn
	isReplyLost := s.queriedOn != none && s.queriedOn != current
	isRecent := s.queriedAt != 0 && now < s.queriedAt+saveSettingPeriod
	return isReplyLost || !isRecent
}

// Query records that the query is being sent.
func (s *SaveSetting[Conn]) Query(now time.Duration, on Conn) {
	s.queriedAt, s.queriedOn = max(now, 1), on
}

// IsAwaited reports whether a reply is outstanding on an open connection.
func (s *SaveSetting[Conn]) IsAwaited(on Conn) bool { return s.queriedOn == on }

// Reply takes the reply, and reports whether the server is known to take no snapshots. One that refuses the query is
// assumed to be persistent, so a failover still waits for its data.
func (s *SaveSetting[Conn]) Reply(v resp.Value) (isOff bool) {
	var none Conn
	fields := v.Unfold().Elems
	s.queriedOn, s.IsDenied = none, len(fields) != 2
	s.SavesSnapshots = !s.IsDenied && fields[1].Str != ""
	return !s.IsDenied && !s.SavesSnapshots
}
