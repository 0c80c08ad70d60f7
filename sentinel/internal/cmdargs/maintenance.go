package cmdargs

import (
	"strings"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/wire/resp"
)

// MaintenanceAction is a form of SENTINEL MAINTENANCE. The zero value is a syntax error.
type MaintenanceAction uint8

// The forms of SENTINEL MAINTENANCE.
const (
	MaintenanceStatus   MaintenanceAction = iota + 1
	MaintenanceOn                         // ON <seconds> [FORCE]
	MaintenanceOff                        // OFF
	MaintenanceFromPeer                   // TOLD <remaining ms> <stamp> <run ID>
)

// Maintenance is a parsed SENTINEL MAINTENANCE.
type Maintenance struct {
	Action      MaintenanceAction
	HasBadValue bool // if set, only Action is valid
	Duration    time.Duration
	Force       bool
	Stamp       int64
	By          string
}

// ParseMaintenance parses the words after the master's name. A duration above limit is an error from an
// operator, and is shortened from a peer.
//
// Rule: G-80, G-82.
func ParseMaintenance(words [][]byte, limit time.Duration) Maintenance {
	action := ""
	if len(words) > 0 {
		action = strings.ToUpper(string(words[0]))
	}
	force := len(words) == 3 && strings.EqualFold(string(words[2]), "FORCE")
	switch {
	case action == "":
		return Maintenance{Action: MaintenanceStatus}
	case action == "OFF" && len(words) == 1:
		return Maintenance{Action: MaintenanceOff}
	case action == "ON" && (len(words) == 2 || force):
		seconds, ok := resp.ParseInt(words[1])
		if !ok || seconds < 1 || seconds > int64(limit/time.Second) {
			return Maintenance{Action: MaintenanceOn, HasBadValue: true}
		}
		return Maintenance{Action: MaintenanceOn, Duration: time.Duration(seconds) * time.Second, Force: force}
	case action == "TOLD" && len(words) == 4:
		leftMS, isLeftValid := resp.ParseInt(words[1])
		stamp, isStampValid := resp.ParseInt(words[2])
		by := string(words[3])
		if !isLeftValid || !isStampValid || leftMS < 0 || stamp < 1 || !conf.ValidRunID(by) {
			return Maintenance{Action: MaintenanceFromPeer, HasBadValue: true}
		}
		left := time.Duration(min(leftMS, limit.Milliseconds())) * time.Millisecond
		return Maintenance{Action: MaintenanceFromPeer, Duration: left, Stamp: stamp, By: by}
	}
	return Maintenance{}
}
