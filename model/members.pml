/*
 * Sentinels 0, 1 and 2 know each other, and three are expected. Sentinel 3 replaces Sentinel 2,
 * which is only partitioned and keeps running. Any Sentinel can meet any other at any time, or never.
 *
 *   unique  One epoch has at most one leader.
 *   leased  A proxy does not have enough leases while Sentinels that granted none elect a leader.
 *
 * The model has one epoch. A Sentinel forgets a peer only after it has heard the epochs of the others,
 * so an election after that is the same as a first one from that state.
 */
#include "settings.h"

#define SENTINELS 4
#define EXPECTED 3
#define ALL 15
#define NONE 7
#define MAJORITY(voters) ((voters) / 2 + 1)

/* Bounds. */
hidden byte holders; /* the two Sentinels that the proxy reaches, as a set; 0 leaves the proxy out */
hidden byte resets;  /* there is no replacement, but SENTINEL RESET at any time */
hidden byte goal;

/* Each switch removes one rule. The lists and SENTINEL FORGET have none of them. */
hidden byte no_floor, no_peer_lists, no_agreement, no_long_downtime, no_lease_contact, no_lease_majority;

hidden byte unique, leased, unreached, i, ok, voters;

byte knows[SENTINELS];
byte voted[SENTINELS] = NONE;
byte counted[SENTINELS]; /* the Sentinels that a candidate or its voters know */
byte votes[SENTINELS];
byte candidates, leaders;
bool forgot;

byte contact[SENTINELS] = NONE; /* the peer that has recently listed a Sentinel as up */
byte listed[SENTINELS];         /* that list */
byte granted, leasesNeeded;

#define RUNS(s) (!resets || (s) < EXPECTED)
#define VOTERS(set) (no_floor -> COUNT(set) : MAX(EXPECTED, COUNT(set)))
#define NO_VOTE_YET (candidates == 0)

inline checkLeases() {
	CHECK(leased, leaders == 0 || granted == 0 || COUNT(granted) < leasesNeeded)
}

inline count(c) {
	IF(COUNT(votes[c]) >= MAJORITY(VOTERS(counted[c])), leaders = leaders | BIT(c); printf("Sentinel %d leads\n", c));
	CHECK(unique, COUNT(leaders) <= 1);
	CHECK(unreached, !(goal == 1 && forgot && HAS(leaders, 3) && COUNT(votes[3]) == 2));
	checkLeases()
}

#define MEET(p) d_step { RUNS(p) && !HAS(knows[me], p) -> knows[me] = knows[me] | BIT(p); printf("Sentinel %d meets %d\n", me, p) }

/* E-71. A candidate counts every Sentinel that its voters know. */
#define VOTE(c) d_step { HAS(candidates, c) && voted[me] == NONE && HAS(knows[c], me) && !HAS(holders, me) -> \
	voted[me] = c; votes[c] = votes[c] | BIT(me); \
	counted[c] = counted[c] | knows[c] | (no_peer_lists -> 0 : knows[me]); \
	printf("Sentinel %d votes for %d\n", me, c); count(c) }

/* E-72. The three others are healthy, list each other, and have seen p down for longer than a contact counts. */
#define FORGET(p) d_step { !resets && NO_VOTE_YET && p != me && knows[me] == ALL -> \
	ok = contact[p] == NONE || no_long_downtime; \
	for (i : 0 .. SENTINELS - 1) { IF(i != p && (knows[i] | BIT(p)) != ALL && !no_agreement, ok = false) } \
	IF(ok, knows[me] = ALL & ~BIT(p); forgot = true; printf("Sentinel %d forgets %d\n", me, p)) }

#define CONTACT(p) d_step { HAS(holders, me) && !HAS(granted, me) && p != me && HAS(knows[me], p) && HAS(knows[p], me) -> \
	contact[me] = p; listed[me] = knows[p]; printf("Sentinel %d sees itself in the list of %d\n", me, p) }

proctype sentinel(byte me) {
end:	do
	:: MEET(0) :: MEET(1) :: MEET(2) :: MEET(3)
	:: FORGET(0) :: FORGET(1) :: FORGET(2) :: FORGET(3)
	:: d_step { resets -> knows[me] = BIT(me); printf("Sentinel %d is reset\n", me) }

	/* The Sentinels that the proxy reaches do not vote, because that would end their leases (P-23). */
	:: d_step { voted[me] == NONE && !HAS(holders, me) && COUNT(candidates) < (holders == 0 -> 2 : 1) ->
		candidates = candidates | BIT(me); voted[me] = me; votes[me] = BIT(me); counted[me] = knows[me];
		printf("Sentinel %d starts an election\n", me); count(me) }
	:: VOTE(0) :: VOTE(1) :: VOTE(2) :: VOTE(3)

	/* E-73. A lease ends before the contact that allowed it. */
	:: CONTACT(0) :: CONTACT(1) :: CONTACT(2) :: CONTACT(3)
	:: d_step { contact[me] != NONE && !HAS(granted, me) -> contact[me] = NONE; listed[me] = 0 }
	:: d_step { HAS(holders & ~granted, me) && (contact[me] != NONE || no_lease_contact) ->
		voters = VOTERS(knows[me] | listed[me]);
		leasesNeeded = MAX(leasesNeeded, (no_lease_majority -> voters - voters / 2 : MAJORITY(voters)));
		granted = granted | BIT(me);
		printf("Sentinel %d grants a lease, and the proxy needs %d\n", me, leasesNeeded);
		CHECK(unreached, !(goal == 2 && forgot && COUNT(granted) >= leasesNeeded));
		checkLeases() }
	:: d_step { HAS(holders, me) && granted != 0 -> granted = 0; leasesNeeded = 0; printf("the leases end\n") }
	od
}

init {
	atomic {
		LOAD(holders); LOAD(resets); LOAD(goal);
		LOAD(no_floor); LOAD(no_peer_lists); LOAD(no_agreement); LOAD(no_long_downtime); LOAD(no_lease_contact); LOAD(no_lease_majority);
		knows[0] = 7; knows[1] = 7; knows[2] = 7; knows[3] = BIT(3);
		run sentinel(0); run sentinel(1); run sentinel(2);
		IF(RUNS(3), run sentinel(3))
	}
}
