package voting

import (
	"time"

	"gosentinel/quorum"
)

// withheldRetry is the first pause before a withheld vote is requested again. It doubles with each retry.
const withheldRetry = 50 * time.Millisecond

// Vote is a peer's response to the vote requests of this Sentinel's current attempt.
type Vote struct {
	Kind            quorum.VoteReply
	OldestRequestAt time.Duration // when the oldest request without a reply was sent; DistantPast = none
	SentAt          time.Duration // when the request of the last reply was sent; a vote's freshness counts from then
	WithheldSince   time.Duration // since when the peer is locked to another candidate; DistantPast = it is not

	retryAt time.Duration // when a withheld vote is requested again
	retries int
}

// NewVote returns the state before the first request.
func NewVote() Vote {
	return Vote{OldestRequestAt: never, SentAt: never, WithheldSince: never, retryAt: never}
}

// NoteRequest records that a request is sent, and reports whether it is the only one without a reply.
func (v *Vote) NoteRequest(now time.Duration) (isFirst bool) {
	isFirst = v.OldestRequestAt == never
	if isFirst {
		v.OldestRequestAt = now
	}
	if v.RetryAt() <= now {
		v.retries++
		v.retryAt = now + withheldRetry<<min(v.retries, 6)
	}
	return isFirst
}

// EndRequest records that a request has had a reply, or was lost with its connection.
func (v *Vote) EndRequest() { v.OldestRequestAt = never }

// NoteReply records the reply to the request of sentAt, and reports whether it differs from the previous one.
func (v *Vote) NoteReply(now, sentAt time.Duration, kind quorum.VoteReply) (hasChanged bool) {
	hasChanged = kind != v.Kind
	v.Kind, v.SentAt = kind, sentAt
	// The peer is locked to another candidate. That lock is short, so an early retry may win the vote.
	if hasChanged && kind == quorum.VoteWithheld {
		v.WithheldSince, v.retries, v.retryAt = now, 0, now+withheldRetry
	}
	return hasChanged
}

// RetryAt returns when a withheld vote is requested again, or DistantFuture if the vote is not withheld.
func (v *Vote) RetryAt() time.Duration {
	if v.Kind != quorum.VoteWithheld {
		return farAway
	}
	return v.retryAt
}

// Voter returns the vote as an input of quorum.Count.
func (v *Vote) Voter(now time.Duration, isConnected bool) quorum.Voter {
	voter := quorum.Voter{Reply: v.Kind, Connected: isConnected}
	if v.OldestRequestAt != never {
		voter.Silence = now - v.OldestRequestAt
	}
	if v.Kind == quorum.VoteWithheld {
		voter.WithheldFor = now - v.WithheldSince
	}
	return voter
}

// WriteOffAt returns when quorum.Count stops expecting an unanswered or withheld vote, or DistantFuture for any other.
func (v *Vote) WriteOffAt(grace time.Duration) time.Duration {
	switch {
	case v.Kind == quorum.NoReply && v.OldestRequestAt != never:
		return v.OldestRequestAt + grace + 1
	case v.Kind == quorum.VoteWithheld:
		return v.WithheldSince + quorum.WithheldMax + 1
	}
	return farAway
}
