package status

// ConnectionFault is the class of a connection error.
//
// Rule: O-31a.
type ConnectionFault string

// The classes of connection errors.
const (
	FaultDNS       ConnectionFault = "dns"       // the host name has never resolved
	FaultRefused   ConnectionFault = "refused"   // the port is closed
	FaultNetwork   ConnectionFault = "network"   // connecting timed out, or there is no route
	FaultLocal     ConnectionFault = "local"     // this process lacks descriptors, ports or memory
	FaultTLS       ConnectionFault = "tls"       // TLS settings or certificates are known to be the cause
	FaultClosed    ConnectionFault = "closed"    // the connection ended before the first reply
	FaultProtected ConnectionFault = "protected" // the server is in protected mode
	FaultAuth      ConnectionFault = "auth"      // the password is wrong or missing
	FaultReply     ConnectionFault = "reply"     // the server replies with another error
)

// IsErrorReply reports whether the fault shows that the server is running.
func (f ConnectionFault) IsErrorReply() bool {
	return f == FaultProtected || f == FaultAuth || f == FaultReply
}

// ConnectionError says why this Sentinel cannot use a server or a peer.
//
// Rule: O-31a.
type ConnectionError struct {
	Address string          `json:"address"`
	Role    string          `json:"role"` // master, replica or sentinel
	Fault   ConnectionFault `json:"fault"`
	Text    string          `json:"error"` // the last error, without passwords
	Advice  string          `json:"advice"`
	// ForMS is the time since the first error after the last valid reply. It is 0 for FaultDNS.
	ForMS        int64 `json:"for_ms,omitempty"`
	NeverReplied bool  `json:"never_replied,omitempty"` // since this Sentinel began to monitor it
}

// Summary describes the error in a clause that names the server or peer.
func (e *ConnectionError) Summary() string {
	subject := e.Role + " " + e.Address
	if e.Role == "sentinel" {
		subject = "Sentinel " + e.Address
	}
	switch e.Fault {
	case FaultAuth:
		return "cannot authenticate to " + subject + ": " + e.Text
	case FaultProtected, FaultReply:
		return subject + " replies with an error: " + e.Text
	}
	return "cannot connect to " + subject + ": " + e.Text
}

// SuggestsMisconfiguration reports whether the error differs from that of an ordinary crash or
// network partition.
func (e *ConnectionError) SuggestsMisconfiguration() bool {
	return e.NeverReplied || e.Fault == FaultAuth || e.Fault == FaultProtected || e.Fault == FaultTLS
}
