package syncrep

// Advantage is why synchronous mode prefers one server to another.
type Advantage uint8

// The advantages, in the order of precedence. NoAdvantage means that the usual ranking decides.
const (
	NoAdvantage Advantage = iota
	IsPromotable
	IsValidMember
	HasEveryWrite
	IsMasterAlready
	HasCompleteFile
	HasFollowers
	IsFurtherAhead
)

// String completes a sentence about the preferred server, or returns "".
func (a Advantage) String() string {
	return [...]string{
		IsPromotable:    "may be promoted",
		IsValidMember:   "is a member that has reported its data",
		HasEveryWrite:   "has every acknowledged write",
		IsMasterAlready: "is a master already",
		HasCompleteFile: "has a complete append-only file",
		HasFollowers:    "runs a version that enough members can follow",
		IsFurtherAhead:  "is further ahead, so that the other needs no full sync",
	}[a]
}
