package refusal

import "fmt"

// Discovery is a reason for which a Sentinel cannot be sure that it knows all its peers.
//
// Rule: E-18.
type Discovery string

func (r Discovery) String() string { return string(r) }

// Reasons for incomplete discovery that have no values.
const (
	NoPeers      Discovery = "no other Sentinel is known"
	TooManyPeers Discovery = "too many Sentinels are known to compare peer lists"
)

// NoPeerList means that a peer has not reported its own peers on the current connection.
type NoPeerList struct{ Peer string }

func (r NoPeerList) String() string {
	return r.Peer + " is not connected or has not reported its peers"
}

// UndiscoveredPeer means that a peer reports a running Sentinel that this one does not know.
type UndiscoveredPeer struct{ Peer, Reported string }

func (r UndiscoveredPeer) String() string {
	return r.Peer + " knows " + r.Reported + ", which this Sentinel has not discovered"
}

// TooFewKnown means that the known Sentinels could not elect a leader among all that were reported.
type TooFewKnown struct{ Known, Reported int }

func (r TooFewKnown) String() string {
	return fmt.Sprintf("%d of %d reported Sentinels known, too few for a failover", r.Known, r.Reported)
}
