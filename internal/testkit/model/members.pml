/*
 * Three Sentinels are expected. Sentinel 3 has joined to replace Sentinel 2, and all four have met.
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
#define REPLACED 2
#define ALL 15
#define NONE 7
#define MAJORITY(voters) ((voters) / 2 + 1)

/* Bounds. */
hidden byte holders; /* the two Sentinels that the proxy reaches, as a set; 0 leaves the proxy out */
hidden byte resets;  /* there is no replacement, but SENTINEL RESET at any time */
hidden byte goal;

/*
 * Each switch removes one rule. The last two are the operator's: no_stop lets a Sentinel be only partitioned
 * when it is forgotten, and no_meeting lets Sentinel 2 keep running although it has never met Sentinel 3.
 */
hidden byte no_floor, no_agreement, no_stop, no_meeting;

hidden byte unique, leased, unreached, voters;

byte knows[SENTINELS];
byte voted[SENTINELS] = NONE;
byte counted[SENTINELS]; /* the Sentinels that a candidate has known during its election */
byte votes[SENTINELS];
byte candidates, leaders;
byte absent = NONE; /* the Sentinel that no other has reached for forget-after */
bool forgot;
byte granted, leasesNeeded;

#define RUNS(s) (absent != (s) && (!resets || (s) < EXPECTED))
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

#define MEET(p) d_step { RUNS(me) && RUNS(p) && !HAS(knows[me], p) -> knows[me] = knows[me] | BIT(p); printf("Sentinel %d meets %d\n", me, p) }

/* E-71. A candidate counts the Sentinels that it knows, and at least the expected number. */
#define VOTE(c) d_step { RUNS(me) && HAS(candidates, c) && voted[me] == NONE && HAS(knows[c], me) && !HAS(holders, me) -> \
	voted[me] = c; votes[c] = votes[c] | BIT(me); counted[c] = counted[c] | knows[c]; \
	printf("Sentinel %d votes for %d\n", me, c); count(c) }

/* E-72. Three Sentinels are healthy, and none of them reaches p. */
#define FORGET(p) d_step { RUNS(me) && !resets && NO_VOTE_YET && p != me && knows[me] == ALL && (absent == p || no_agreement) -> \
	knows[me] = ALL & ~BIT(p); forgot = true; printf("Sentinel %d forgets %d\n", me, p) }

proctype sentinel(byte me) {
end:	do
	:: MEET(0) :: MEET(1) :: MEET(2) :: MEET(3)
	:: FORGET(0) :: FORGET(1) :: FORGET(2) :: FORGET(3)
	:: d_step { resets -> knows[me] = BIT(me); printf("Sentinel %d is reset\n", me) }

	/* forget-after outlasts every lease. */
	:: d_step { !resets && absent == NONE && !HAS(granted, me) && (me == REPLACED || no_stop) -> absent = me; printf("Sentinel %d is gone\n", me) }
	:: d_step { absent == me && no_stop -> absent = NONE; printf("Sentinel %d was only partitioned, and returns\n", me) }

	/* The Sentinels that the proxy reaches do not vote, because that would end their leases (P-23). */
	:: d_step { RUNS(me) && voted[me] == NONE && !HAS(holders, me) && COUNT(candidates) < (holders == 0 -> 2 : 1) ->
		candidates = candidates | BIT(me); voted[me] = me; votes[me] = BIT(me); counted[me] = knows[me];
		printf("Sentinel %d starts an election\n", me); count(me) }
	:: VOTE(0) :: VOTE(1) :: VOTE(2) :: VOTE(3)

	/* E-73, P-22. A proxy needs leases from half of the most voters that a Sentinel reports. */
	:: d_step { RUNS(me) && HAS(holders & ~granted, me) ->
		voters = VOTERS(knows[me]);
		leasesNeeded = MAX(leasesNeeded, voters - voters / 2);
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
		LOAD(no_floor); LOAD(no_agreement); LOAD(no_stop); LOAD(no_meeting);
		knows[0] = (resets -> 7 : ALL); knows[1] = knows[0]; knows[2] = knows[0]; knows[3] = ALL;
		IF(no_meeting, knows[2] = ALL & ~BIT(3); knows[3] = ALL & ~BIT(2));
		run sentinel(0); run sentinel(1); run sentinel(2);
		IF(RUNS(3), run sentinel(3))
	}
}
