package quorum

import (
	"cmp"
	"slices"
	"time"
)

// Voice is the former name of VoteReply. Its String method returns the texts of
// VoteReply.
//
// Deprecated: Use [VoteReply].
type Voice = VoteReply

const (
	// Deprecated: Use [NoReply].
	Silent = NoReply
	// Deprecated: Use [VoteGranted].
	Mine = VoteGranted
	// Deprecated: Use [VoteWithheld].
	Held = VoteWithheld
	// Deprecated: Use [VoteForOther].
	Gone = VoteForOther
	// Deprecated: Use [VoteRefused].
	Refusal = VoteRefused

	// Deprecated: Use [BootLock].
	BootBind = BootLock
	// Deprecated: Use [WithheldMax].
	HeldMax = WithheldMax
)

// Hear classifies the reply to a vote request.
//
// Deprecated: Use [JudgeReply].
func Hear(self RunID, failover, config Epoch, leader RunID, epoch Epoch) VoteReply {
	return JudgeReply(self, failover, config, leader, epoch)
}

// Bind is how long a vote locks its voter.
//
// Deprecated: Use [Timing.Lock].
func (t Timing) Bind(original bool, r time.Duration) time.Duration { return t.Lock(original, r) }

// BindEnd is when the vote lock expires.
//
// Deprecated: Use [Ballot.LockEnd].
func (b *Ballot) BindEnd(s Standing) time.Duration { return b.LockEnd(s) }

// Writing reports whether the current vote is still being written to disk.
//
// Deprecated: Track the write in the caller, which also calls [Ballot.Written].
func (b *Ballot) Writing() bool { return b.writing }

// Withdraw takes back the current vote if it is still being written, and
// reports whether it did. The epoch stays.
//
// Deprecated: Check that the disk is writable before voting instead.
func (b *Ballot) Withdraw() bool {
	if !b.writing {
		return false
	}
	b.Vote, b.writing = "", false
	return true
}

// upgraded fills each unset field from its deprecated name.
func (s Standing) upgraded() Standing {
	s.SelfLocked = s.SelfLocked || s.SelfBound
	s.Lock = cmp.Or(s.Lock, s.Bind)
	return s
}

// upgradedVoters fills each unset field from its deprecated name, without
// changing the caller's slice.
func upgradedVoters(voters []Voter) []Voter {
	if !slices.ContainsFunc(voters, func(v Voter) bool { return v.Voice != NoReply || v.HeldFor != 0 }) {
		return voters
	}
	voters = slices.Clone(voters)
	for i := range voters {
		v := &voters[i]
		v.Reply, v.WithheldFor = cmp.Or(v.Reply, v.Voice), cmp.Or(v.WithheldFor, v.HeldFor)
	}
	return voters
}
