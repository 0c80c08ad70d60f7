package membership

import "gosentinel/replication"

// The address of a closed port. A server that replicates from it waits for the Sentinels to assign its role.
const (
	PlaceholderHost = "127.0.0.1"
	PlaceholderPort = 1
)

// Unassigned reports whether a server replicates from the placeholder address.
//
// Rule: M-1.
func Unassigned(in *replication.Info) bool {
	return in.Role == replication.Replica && in.MasterHost == PlaceholderHost && in.MasterPort == PlaceholderPort
}

// Applicant is a server that has been registered but is not monitored yet.
type Applicant struct {
	// RunID is the process that the registration names.
	RunID string
	// Info is what the Sentinel itself has read at the registered address.
	Info *replication.Info
	// FollowsMaster says that it replicates from the group's master.
	FollowsMaster bool
	// SharesHistory says that it has one of the group's replication IDs.
	SharesHistory bool
}

// Refusal says why the server must not join now, or returns "". Joining replaces its data, so the
// server must show that it has none, or that the data is this group's.
//
// Rule: M-3.
func (a Applicant) Refusal() string {
	switch {
	case a.Info.RunID == "":
		return "the Sentinel cannot read INFO at this address; check the address, the firewall, TLS and the Sentinel's login"
	case a.Info.RunID != a.RunID:
		return "another process replies at this address; check replica-announce-ip and replica-announce-port"
	case a.FollowsMaster:
		return ""
	case !Unassigned(a.Info):
		return "it is a master or a replica in another group"
	case a.Info.Loading:
		return "it is loading its data"
	case !a.Info.Empty && !a.SharesHistory:
		return "it has data that may belong to another group; delete its data files, or point it to the master with REPLICAOF to discard them"
	}
	return ""
}

// SupervisorUser is the ACL user that `gosentinel server` adds to its server.
const SupervisorUser = "gosentinel-supervisor"

// HiddenHost is the address that a backup or an import announces to the server that it copies. The
// name cannot resolve, so that server's Sentinels do not take it for a replica.
const HiddenHost = "gosentinel-transfer.invalid"
