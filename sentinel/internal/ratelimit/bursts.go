package ratelimit

// The bursts of work that hellos may cause. After a burst, the rate is one per second.
const (
	// PeerBurst is how many peers of a master may be added.
	PeerBurst = 64
	// MoveBurst is how many moves of a peer are accepted.
	MoveBurst = 2
	// ConfigBurst is how many new configurations of a master are adopted. Each costs a disk write and may switch the
	// master.
	ConfigBurst = 8
	// HelloReplyBurst is how many outdated hellos about a master get a reply on a server's channel.
	HelloReplyBurst = 8
	// NameBurst is how many DNS lookups of new master names one peer may cause.
	NameBurst = 4
)
