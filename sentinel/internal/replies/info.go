package replies

import (
	"strconv"
	"time"

	"gosentinel/internal/wire/resp"
)

// Info has the fields of INFO's sentinel section that precede the masters.
//
// Rule: K-3, R-8.
type Info struct {
	Masters                       int
	IsTilted                      bool
	TiltedFor                     time.Duration
	Tilts                         int
	RunningScripts, QueuedScripts int
	SimulatedFailures             int
	SaveError                     string // why the last write of the configuration failed, or ""
}

// Append appends the section's heading and these fields to b.
func (in Info) Append(b []byte) []byte {
	line := func(key string, n int) {
		b = append(b, key...)
		b = strconv.AppendInt(b, int64(n), 10)
		b = append(b, '\r', '\n')
	}
	tilt, since := 0, -1
	if in.IsTilted {
		tilt, since = 1, int(in.TiltedFor/time.Second)
	}
	b = append(b, "# Sentinel\r\n"...)
	line("sentinel_masters:", in.Masters)
	line("sentinel_tilt:", tilt)
	line("sentinel_tilt_since_seconds:", since)
	line("sentinel_total_tilt:", in.Tilts)
	line("sentinel_running_scripts:", in.RunningScripts)
	line("sentinel_scripts_queue_length:", in.QueuedScripts)
	line("sentinel_simulate_failure_flags:", in.SimulatedFailures)
	if in.SaveError != "" {
		b = append(append(append(b, "gosentinel_save_error:"...), in.SaveError...), '\r', '\n')
	}
	return b
}

// InfoMaster is the line of one master in INFO.
type InfoMaster struct {
	Index               int
	Name, Host          string
	Port                int
	IsSDown, IsODown    bool
	Replicas, Sentinels int
}

// Append appends the line to b. An IPv6 address has no brackets, as in Redis Sentinel.
func (m InfoMaster) Append(b []byte) []byte {
	status := "ok"
	switch {
	case m.IsODown:
		status = "odown"
	case m.IsSDown:
		status = "sdown"
	}
	b = strconv.AppendInt(append(b, "master"...), int64(m.Index), 10)
	b = append(append(b, ":name="...), m.Name...)
	b = append(append(b, ",status="...), status...)
	b = append(append(b, ",address="...), m.Host...)
	b = strconv.AppendInt(append(b, ':'), int64(m.Port), 10)
	b = strconv.AppendInt(append(b, ",slaves="...), int64(m.Replicas), 10)
	b = strconv.AppendInt(append(b, ",sentinels="...), int64(m.Sentinels), 10)
	return append(b, '\r', '\n')
}

// headerRoom is the length of the longest header of a bulk string.
const headerRoom = len("$2147483647\r\n")

// StartBulk reserves room for the header of a bulk string whose length is not known yet. The caller
// appends the content and calls EndBulk, and so needs no second buffer.
func StartBulk(b []byte) []byte {
	var room [headerRoom]byte
	return append(b, room[:]...)
}

// EndBulk completes the bulk string that StartBulk began at offset start.
func EndBulk(b []byte, start int) []byte {
	var room [headerRoom]byte
	size := len(b) - start - headerRoom
	header := resp.AppendHeader(room[:0], '$', int64(size))
	copy(b[start:], header)
	copy(b[start+len(header):], b[start+headerRoom:])
	return append(b[:start+len(header)+size], '\r', '\n')
}
