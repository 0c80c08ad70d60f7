package drain

import "gosentinel/replication"

// Version is the release series of a server.
type Version = replication.Version
