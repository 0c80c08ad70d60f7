package refusal

// Unacknowledged says why a peer has not acknowledged a forwarded command. The core stores it, so
// the zero value means that there is no reason.
//
// Rule: B-440.
type Unacknowledged struct {
	Cause  AckCause
	Detail string
}

// AckCause is the kind of an Unacknowledged.
type AckCause uint8

// Causes of a missing acknowledgement.
const (
	NoAckCause      AckCause = iota
	AckOutdated              // it was given on an earlier connection
	AckUnreachable           // the peer is not connected
	AckOtherProcess          // the peer's address has another run ID
	AckInfoRefused           // Detail is the peer's error reply to INFO
	AckUnsupported           // the peer is not gosentinel
	AckAwaited               // the peer still has time
	AckTimedOut              // that time has passed
	AckDenied                // Detail is the subcommand that the peer's ACL lacks
	AckErrorReply            // Detail is the peer's error reply
	AckMalformed             // the reply is not a maintenance status
	AckNewerOn               // the peer stays in maintenance despite OFF
	AckEndsEarlier           // the peer leaves maintenance before this Sentinel
)

func (r Unacknowledged) String() string {
	switch r.Cause {
	case AckOutdated:
		return "it disconnected after acknowledging and may have restarted"
	case AckUnreachable:
		return "it is unreachable"
	case AckOtherProcess:
		return "another process replies at its address"
	case AckInfoRefused:
		return "it refused INFO, which identifies gosentinel peers: " + r.Detail
	case AckUnsupported:
		return "it runs Redis Sentinel, which does not support the command"
	case AckAwaited:
		return "it has not replied yet"
	case AckTimedOut:
		return "it has not replied"
	case AckDenied:
		return "its ACL refused the command; grant +sentinel|" + r.Detail + " to the sentinel-user"
	case AckErrorReply:
		return "it replied: " + r.Detail
	case AckMalformed:
		return "its reply is not a maintenance status"
	case AckNewerOn:
		return "it has a newer MAINTENANCE ON; run the command on that Sentinel"
	case AckEndsEarlier:
		return "it has a newer maintenance setting that ends earlier; run the command on that Sentinel"
	}
	return ""
}
