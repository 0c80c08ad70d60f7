/*
 * Three Sentinels, their votes, leases and records, and the proxies. This model proves what
 * data.pml takes for granted:
 *
 *   frozen    No reply is released under a record once a later leader is elected.
 *   informed  A leader knows each earlier record under which a reply is released or a replica
 *             is repointed.
 *   fenced    A Sentinel repoints a replica only on a connection that is older than any later
 *             leader's election.
 *   enforced  Once the mode is reported as active, no proxy replies asynchronously.
 *   expiring  Once the mode is reported as active, a proxy gets no newer evidence that it is off.
 *             Its reads without a lease therefore end with the evidence that it has.
 *
 * A record is represented by its epoch. Messages can be lost, delayed and reordered, so any
 * Sentinel can learn any announced epoch or record at any time, or never.
 */
#include "settings.h"

#define SENTINELS 3
#define MAJORITY(set) (COUNT(set) >= 2)
#define EPOCHS 4
#define NONE 7

/* Bounds. */
hidden byte elections;
hidden byte activation;   /* the mode is off in epoch 0, and there is an old proxy */
hidden byte old_sentinel; /* Sentinel 2 does not support the mode */
hidden byte repointing;   /* model SY-13 instead of the proxy */
hidden byte witness;      /* model SY-17 instead of the leases */
hidden byte goal;

/* Each switch removes one rule or assumption. */
hidden byte no_vote_wait, no_lease_stop, no_candidate_record, no_current_record, no_lease_record;
hidden byte no_holder_check, no_async_drain, no_vote_check, no_state_file, no_clock_bound;
hidden byte no_disconnect, no_older_connection, no_report_quorum, no_voter_reports;

hidden byte frozen, informed, fenced, enforced, expiring, unreached, i, set;

byte voted[SENTINELS], config[SENTINELS], record[SENTINELS];
byte leased, leasedAsync; /* Sentinels with an outstanding lease to the proxy and to the old proxy */
byte held[SENTINELS] = NONE; /* the record under which the proxy counts each Sentinel's lease */

byte started;            /* the highest epoch with a candidate */
byte candidate[EPOCHS];
byte known[EPOCHS];      /* the record in the candidate's notice; its record can only get newer */
byte votes[EPOCHS];
byte won, announced;     /* sets of epochs */
byte elected;            /* the highest epoch in won */
byte used;               /* the newest record that a proxy or a repointing Sentinel has acted on */
bool reported;

byte asking = NONE, confirmations; /* the record that a Sentinel wants confirmed, and by whom it is */
bool openedLate;                   /* it opened its connection after a later election */

byte disconnected;   /* the epochs whose leader has closed the master's client connections */
byte reportedOff;    /* the Sentinels that have reported the mode off since the proxy connected to the master */
bool queriedLate;    /* the proxy requested the first of those reports while the mode was active */
bool predatesReport; /* the connection is open, and enough such reports have followed it */

#define OLD(s) (old_sentinel && (s) == 2)
#define ON(s) (!OLD(s) && (!activation || record[s] > 0))
#define MAY_LEASE(s) (!witness && (voted[s] <= config[s] || no_lease_stop))
#define LEASES_OVER(s) (!HAS(leased | leasedAsync, s) || no_vote_wait)

inline checkLeaders() {
	for (i : 1 .. EPOCHS - 1) {
		CHECK(informed, !HAS(won, i) || i <= used || known[i] >= used)
	}
}

inline use(epoch) {
	used = MAX(used, epoch);
	checkLeaders();
	CHECK(unreached, !(goal == 1 && epoch == elections))
}

/* SY-7, P-23. A candidate without the mode sends no notice, which is the same as an old one. */
#define VOTE(e) d_step { \
	e <= started && voted[me] < e && LEASES_OVER(me) && \
	(!ON(me) || no_candidate_record || !OLD(candidate[e]) && known[e] >= record[me] && e > record[me]) -> \
	voted[me] = e; \
	printf("Sentinel %d votes in epoch %d\n", me, e); \
	IF(!HAS(won, e), votes[e] = votes[e] | BIT(me)); \
	IF(MAJORITY(votes[e]), votes[e] = 0; won = won | BIT(e); elected = MAX(elected, e); checkLeaders()) }

/* SY-2. A hello carries only the epoch, so the record arrives separately. */
#define LEARN(e) \
	d_step { HAS(announced, e) && config[me] < e -> config[me] = e; printf("Sentinel %d learns epoch %d\n", me, e) } \
	:: d_step { HAS(announced, e) && record[me] < e && !OLD(me) -> record[me] = e; printf("Sentinel %d adopts record %d\n", me, e) }

/* SY-17. A leader without a record closes the master's client connections first. The proxy reconnects. */
#define MUST_DISCONNECT(e) (witness && known[e] == 0 && !HAS(disconnected, e) && !no_disconnect)
#define DISCONNECT(e) d_step { \
	HAS(won, e) && candidate[e] == me && MUST_DISCONNECT(e) -> \
	disconnected = disconnected | BIT(e); \
	reportedOff = 0; queriedLate = false; predatesReport = predatesReport && no_older_connection; \
	printf("Sentinel %d closes the master's client connections, and the proxy reconnects\n", me) }

#define ANNOUNCE(e) d_step { \
	HAS(won & ~announced, e) && candidate[e] == me && !MUST_DISCONNECT(e) -> \
	announced = announced | BIT(e); candidate[e] = (OLD(me) -> me : 0); \
	printf("Sentinel %d creates record %d\n", me, e) }

proctype sentinel(byte me) {
end:	do
	:: d_step { started < elections && LEASES_OVER(me) && (started > 0 || me == 0 || OLD(me)) -> /* by symmetry */
		started++;
		candidate[started] = me; known[started] = record[me]; votes[started] = BIT(me); voted[me] = started;
		printf("Sentinel %d starts election %d with record %d\n", me, started, record[me]) }
	:: VOTE(1) :: VOTE(2) :: VOTE(3)
	:: DISCONNECT(1) :: DISCONNECT(2) :: DISCONNECT(3)
	:: ANNOUNCE(1) :: ANNOUNCE(2) :: ANNOUNCE(3)
	:: LEARN(1) :: LEARN(2) :: LEARN(3)

	/* P-21, SY-2, SY-7. The proxy counts only leases that carry the record. */
	:: d_step { !repointing && MAY_LEASE(me) && (ON(me) && (record[me] == config[me] || no_current_record) || !ON(me) && no_lease_record) ->
		leased = leased | BIT(me); held[me] = (ON(me) -> record[me] : config[me]);
		printf("Sentinel %d grants a lease under record %d\n", me, held[me]) }
	:: d_step { HAS(leased, me) ->
		leased = leased & ~BIT(me); IF(!no_clock_bound, held[me] = NONE);
		printf("the lease of Sentinel %d ends\n", me) }

	/* SY-7. An old proxy gets no lease from a Sentinel whose record is on. */
	:: d_step { activation && MAY_LEASE(me) && (!ON(me) || no_holder_check) ->
		leasedAsync = leasedAsync | BIT(me); printf("Sentinel %d grants an asynchronous lease\n", me) }
	:: d_step { HAS(leasedAsync, me) ->
		leasedAsync = leasedAsync & ~BIT(me); printf("the asynchronous lease of Sentinel %d ends\n", me) }

	/* SY-13. The confirmations arrive one by one. */
	:: d_step { repointing && asking == NONE && ON(me) ->
		asking = record[me]; openedLate = elected > asking;
		printf("Sentinel %d connects to a replica with record %d\n", me, asking) }
	:: d_step { ON(me) && record[me] == asking && (voted[me] <= asking || no_vote_check) ->
		confirmations = confirmations | BIT(me);
		printf("Sentinel %d confirms record %d\n", me, asking);
		if
		:: MAJORITY(confirmations) ->
			CHECK(fenced, !openedLate); use(asking);
			asking = NONE; confirmations = 0; openedLate = false
		:: else
		fi }

	/* SY-17. Assumption: a Sentinel that has voted to turn the mode on no longer reports it off. */
	:: d_step { witness && !ON(me) && (voted[me] == 0 || no_voter_reports) ->
		IF(reportedOff == 0, queriedLate = reported);
		reportedOff = reportedOff | BIT(me);
		printf("Sentinel %d reports the mode off\n", me);
		if
		:: MAJORITY(reportedOff) || no_report_quorum ->
			CHECK(expiring, !queriedLate);
			predatesReport = true; reportedOff = 0
		:: else
		fi }

	/* A restart that keeps the state file changes nothing, because votes then wait for a lease time (P-25). */
	:: d_step { no_state_file ->
		voted[me] = 0; config[me] = 0; record[me] = 0; printf("Sentinel %d loses its state file\n", me) }
	od
}

#define LEASE_QUORUM(a, b) d_step { held[a] != NONE && held[a] == held[b] -> \
	printf("the proxy releases a reply under record %d\n", held[a]); \
	CHECK(frozen, elected <= held[a]); use(held[a]) }

proctype proxies() {
end:	do
	:: LEASE_QUORUM(0, 1) :: LEASE_QUORUM(0, 2) :: LEASE_QUORUM(1, 2)
	:: d_step { MAJORITY(leasedAsync) -> printf("the old proxy releases a reply\n"); CHECK(enforced, !reported) }

	:: d_step { predatesReport ->
		printf("the master responds on the proxy's connection\n");
		CHECK(expiring, !reported);
		CHECK(unreached, !(goal == 3 && elected > 0)) }

	/* SY-14. */
	:: d_step { activation && !reported ->
		set = 0;
		for (i : 0 .. SENTINELS - 1) { IF(ON(i) && (!HAS(leasedAsync, i) || no_async_drain), set = set | BIT(i)) }
		reported = MAJORITY(set);
		IF(reported, printf("the mode is reported as active\n"));
		CHECK(unreached, !(goal == 2 && reported)) }
	od
}

init {
	atomic {
		LOAD(elections); LOAD(activation); LOAD(old_sentinel); LOAD(repointing); LOAD(witness); LOAD(goal);
		LOAD(no_vote_wait); LOAD(no_lease_stop); LOAD(no_candidate_record); LOAD(no_current_record); LOAD(no_lease_record);
		LOAD(no_holder_check); LOAD(no_async_drain); LOAD(no_vote_check); LOAD(no_state_file); LOAD(no_clock_bound);
		LOAD(no_disconnect); LOAD(no_older_connection); LOAD(no_report_quorum); LOAD(no_voter_reports);
		run sentinel(0); run sentinel(1); run sentinel(2); run proxies()
	}
}
