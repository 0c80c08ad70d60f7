package forwarding

import (
	"strings"
	"time"

	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/refusal"
)

const (
	// AckTimeout is how long a reply to the operator waits for connected peers. It is below the two
	// seconds after which many clients time out.
	AckTimeout = 1500 * time.Millisecond
	// Lifetime is how long FORGET, ACK and MAINTENANCE OFF are retried and reported. It is long
	// enough for a peer's host to reboot.
	Lifetime = time.Hour
	// MaxMaintenance is the longest maintenance that an operator or a peer may request.
	MaxMaintenance = 24 * time.Hour
	// maintenanceSlack is how much earlier maintenance may end at a peer. A restarted Sentinel
	// derives the end from its wall clock.
	maintenanceSlack = 5 * time.Second
)

// The errors of FORGET for an unknown instance. From a peer they are acknowledgements: it has
// already forgotten the instance, for example in an attempt whose reply was lost.
const (
	NoSuchReplica  = "ERR No such replica"
	NoSuchSentinel = "ERR No such Sentinel"
)

// Kind identifies a command.
type Kind uint8

// The commands that are forwarded.
const (
	MaintenanceOn Kind = iota
	MaintenanceOff
	ForgetReplica
	ForgetSentinel
	Ack
)

func (k Kind) isMaintenance() bool { return k == MaintenanceOn || k == MaintenanceOff }

// Command is a command to forward.
type Command struct {
	Kind    Kind
	Words   []string      // after SENTINEL, as an operator would type them at the peer
	Expires time.Duration // it is not retried or reported from then on

	Replica  replication.Addr // FORGET REPLICA
	RunID    string           // FORGET SENTINEL; for maintenance, the Sentinel that set it
	Stamp    int64            // maintenance: its version
	Switches uint32           // ACK: how many switches the master had had
}

// Text returns the command as an operator would type it.
func (c *Command) Text() string { return "SENTINEL " + strings.Join(c.Words, " ") }

// IsDefeated reports whether the peers that lack the command defeat its purpose: they can elect a
// leader despite MAINTENANCE ON, or prevent an election despite OFF. An election takes need votes.
func (c *Command) IsDefeated(lacking, voters, need int) bool {
	switch c.Kind {
	case MaintenanceOn:
		return lacking >= need
	case MaintenanceOff:
		return voters-lacking < need
	}
	return false
}

// Conn identifies a connection to a peer. 0 is none.
type Conn uint64

// Delivery is the state of one command at one peer.
type Delivery struct {
	Command
	SentAt  time.Duration
	SentOn  Conn                   // the connection on which a reply is outstanding
	AckedOn Conn                   // the connection on which it was acknowledged
	refusal refusal.Unacknowledged // why the last reply was no acknowledgement
}

// Peer describes the current connection to a peer.
type Peer struct {
	Conn         Conn
	DialedAt     time.Duration
	IsConnected  bool
	IsDisplaced  bool // another process replies at its address
	IsKindKnown  bool // it has replied to INFO on this connection
	IsGosentinel bool
	RefusesInfo  bool   // that reply was an error
	KindError    string // the text of that error
}

// State is how far a delivery has come.
type State uint8

// The states of a delivery.
const (
	Acknowledged State = iota
	Awaited            // the peer is connected and has had less than AckTimeout
	Unreachable        // it is retried when the peer is back
	Unsupported        // the peer is not gosentinel
	Failed             // the peer refused it or did not reply
)

// Status returns the state of the delivery and, unless it is acknowledged, the reason.
//
// Rule: B-440.
func (d *Delivery) Status(now time.Duration, p Peer) (State, refusal.Unacknowledged) {
	// A peer can restart without its maintenance state, or as another program, so that
	// acknowledgement ends with the connection.
	if d.AckedOn != 0 && (d.Kind != MaintenanceOn || d.AckedOn == p.Conn) {
		return Acknowledged, refusal.Unacknowledged{}
	}
	switch {
	case !p.IsConnected && d.AckedOn != 0:
		return Unreachable, refusal.Unacknowledged{Cause: refusal.AckOutdated}
	case !p.IsConnected:
		return Unreachable, refusal.Unacknowledged{Cause: refusal.AckUnreachable}
	case p.IsDisplaced:
		return Unreachable, refusal.Unacknowledged{Cause: refusal.AckOtherProcess}
	case p.IsKindKnown && p.RefusesInfo:
		return Failed, refusal.Unacknowledged{Cause: refusal.AckInfoRefused, Detail: p.KindError}
	case p.IsKindKnown && !p.IsGosentinel:
		return Unsupported, refusal.Unacknowledged{Cause: refusal.AckUnsupported}
	case d.refusal.Cause != refusal.NoAckCause:
		return Failed, d.refusal
	case now < max(d.SentAt, p.DialedAt)+AckTimeout:
		return Awaited, refusal.Unacknowledged{Cause: refusal.AckAwaited}
	}
	return Failed, refusal.Unacknowledged{Cause: refusal.AckTimedOut}
}

// IsMissing reports whether the command, in the given state, may not be in force at the peer.
// A peer that does not implement maintenance needs no OFF.
func (d *Delivery) IsMissing(state State) bool {
	if d.Kind == MaintenanceOff && state == Unsupported {
		return false
	}
	return state != Acknowledged
}

// RecordReply records the peer's reply on conn. printableError is the reply without passwords, if it is an error.
//
// Rule: B-440.
func (d *Delivery) RecordReply(now time.Duration, conn Conn, v resp.Value, printableError string) {
	d.AckedOn, d.refusal = 0, refusal.Unacknowledged{}
	switch {
	case v.Kind == resp.Error && (v.Str == NoSuchReplica || v.Str == NoSuchSentinel):
	case v.Kind == resp.Error && strings.HasPrefix(v.Str, "NOPERM"):
		d.refusal = refusal.Unacknowledged{Cause: refusal.AckDenied, Detail: strings.ToLower(d.Words[0])}
	case v.Kind == resp.Error:
		d.refusal = refusal.Unacknowledged{Cause: refusal.AckErrorReply, Detail: printableError}
	case d.Kind.isMaintenance():
		d.refusal.Cause = d.maintenanceMismatch(now, v)
	}
	if d.refusal.Cause == refusal.NoAckCause {
		d.AckedOn = conn
	}
}

// maintenanceMismatch compares a peer's reply to SENTINEL MAINTENANCE with the command. It returns
// the difference, or NoAckCause if the peer has the same state.
func (d *Delivery) maintenanceMismatch(now time.Duration, status resp.Value) refusal.AckCause {
	left := time.Duration(-1)
	for fields := status.Unfold().Elems; len(fields) >= 2; fields = fields[2:] {
		if n, ok := resp.ParseInt([]byte(fields[1].Str)); ok && fields[0].Str == "remaining-ms" {
			left = time.Duration(min(max(n, 0), MaxMaintenance.Milliseconds())) * time.Millisecond
		}
	}
	switch isOn := d.Kind == MaintenanceOn; {
	case left < 0:
		return refusal.AckMalformed
	case !isOn && left > 0:
		return refusal.AckNewerOn
	case isOn && (left == 0 || now+left+maintenanceSlack < d.Expires):
		return refusal.AckEndsEarlier
	}
	return refusal.NoAckCause
}
