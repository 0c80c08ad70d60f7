/*
 * A synchronous group stops and starts with labels. Server 0 is the master. A server's data is the
 * number of writes that it has, and so is a label.
 *
 *   truthful  A server that has a label as its replication ID has exactly the data that the label names,
 *             so a partial sync from it hides no difference.
 *   newest    After the master has stopped with its label, a cold start loses no acknowledged write.
 *
 * A stop with a snapshot ends the search for the master, because it does not involve labels.
 */
#include "settings.h"

#define SERVERS 3
#define NONE 7

/* Bounds. */
hidden byte faults;    /* how many supervisors are killed, files are replaced and pauses end early */
hidden byte rollback;  /* a Sentinel may be replaced by one that does not understand labels */
hidden byte forgetful; /* the Sentinels lose their state during the stop, and cannot tell the copies apart */
hidden byte goal;

/* Each switch removes one rule. */
hidden byte no_exit_size, no_file_stamps, no_label_once, no_unassigned, no_start_verdict, no_label_rank, no_whole_group, no_stays_master;

hidden byte truthful, newest, unreached;

mtype = { running, stopping, stopped, loaded, settled };
mtype phase[SERVERS] = running;
byte data[SERVERS];            /* in memory and in the append-only files */
byte position[SERVERS] = NONE; /* the label that the supervisor has read, or awaits */
byte recorded[SERVERS] = NONE;
byte id[SERVERS] = NONE;       /* the label that is the server's replication ID */
byte changed;                  /* the servers whose files differ from their record's stamps */
byte used;                     /* the servers that have started once */
byte acknowledged, spent;
bool paused, agreed, oldSentinel, promoted, repromoted;

#define WRITES 2
#define FAULT (spent < faults)
#define IS_UP(s) (phase[s] == running || phase[s] == stopping)
#define ALL_SETTLED (phase[0] == settled && phase[1] == settled && phase[2] == settled)

inline checkNewest(chosen) {
	printf("server %d is promoted with %d of %d acknowledged writes\n", chosen, data[chosen], acknowledged);
	CHECK(newest, data[chosen] >= acknowledged);
	CHECK(unreached, !(goal == 1 && acknowledged > 0 && id[0] != NONE && id[1] == id[0] && id[2] == id[0]));
	CHECK(unreached, !(goal == 2 && id[0] == NONE && id[1] != NONE && data[0] > data[1]));
	promoted = true
}

/* A Sentinel that cannot place labels prefers any unlabelled copy. Otherwise the former master wins. */
#define MISRANKS ((oldSentinel || no_label_rank) && id[0] != NONE)

proctype server(byte me) {
end:	do
	:: d_step { me == 0 && IS_UP(0) && !paused && data[0] < WRITES -> data[0]++; printf("the master executes write %d\n", data[0]) }
	:: d_step { me != 0 && IS_UP(me) && IS_UP(0) && data[me] < data[0] ->
		data[me]++; acknowledged = MAX(acknowledged, data[me]); printf("server %d receives write %d\n", me, data[me]) }

	/* M-145. */
	:: d_step { phase[me] == running -> phase[me] = stopping; printf("server %d gets SIGTERM\n", me) }
	:: d_step { phase[me] == stopping && (me != 0 || !agreed) -> position[me] = data[me]; printf("server %d reads the position %d\n", me, data[me]) }
	:: d_step { me == 0 && phase[0] == stopping && !paused && !agreed -> paused = true; position[0] = data[0]; printf("the master pauses\n") }
	:: d_step { me == 0 && paused && IS_UP(0) && FAULT -> paused = false; spent++; printf("the pause ends early\n") }
	:: d_step { me == 0 && paused && !agreed && phase[0] == stopping && (no_whole_group || position[1] == position[0] && position[2] == position[0]) ->
		agreed = true; printf("the Sentinels accept the label %d\n", position[0]) }
	:: d_step { phase[me] == stopping && agreed && position[me] != NONE && (me != 0 || !no_stays_master) ->
		IF(data[me] == position[me] || no_exit_size, recorded[me] = position[me]);
		phase[me] = stopped; position[me] = NONE; printf("server %d exits with %d writes\n", me, data[me]) }
	/* The rejected design: the master demotes itself and records its label, and the Sentinels promote it again. */
	:: d_step { me == 0 && no_stays_master && agreed && IS_UP(0) && !repromoted ->
		recorded[0] = position[0]; paused = false; repromoted = true; printf("the labelled master is promoted again\n") }
	:: d_step { me == 0 && repromoted && IS_UP(0) -> phase[0] = stopped; printf("the master exits with %d writes\n", data[0]) }
	:: d_step { IS_UP(me) && (me != 0 || agreed) && FAULT -> phase[me] = stopped; position[me] = NONE; spent++; printf("the supervisor of server %d is killed\n", me) }
	:: d_step { me != 0 && phase[me] == stopped && data[me] > 0 && FAULT ->
		data[me]--; changed = changed | BIT(me); spent++; printf("server %d gets older files\n", me) }

	/* M-146. */
	:: d_step { phase[me] == stopped && !IS_UP(0) ->
		IF(!HAS(changed, me) || no_file_stamps || no_label_once && HAS(used, me), position[me] = recorded[me]);
		IF(!no_label_once, recorded[me] = NONE);
		phase[me] = loaded; used = used | BIT(me); printf("server %d starts\n", me) }
	:: d_step { phase[me] == loaded && position[me] != NONE && (!oldSentinel && !forgetful || no_start_verdict) ->
		id[me] = position[me]; position[me] = NONE; phase[me] = settled;
		printf("server %d has %d writes, and gets the label %d\n", me, data[me], id[me]);
		CHECK(truthful, id[me] == data[me]) }
	:: d_step { phase[me] == loaded -> position[me] = NONE; phase[me] = settled; printf("server %d continues without a label\n", me) }
	:: d_step { me == 0 && phase[0] == loaded && data[0] < WRITES && FAULT ->
		data[0]++; changed = changed | BIT(0); spent++; IF(!no_unassigned, position[0] = NONE); printf("an operator promotes server 0, which executes a write\n") }
	:: d_step { me == 0 && promoted && phase[0] == settled && data[0] < WRITES ->
		data[0]++; id[0] = NONE; changed = changed | BIT(0); printf("the new master executes write %d\n", data[0]) }
	:: d_step { (phase[me] == loaded || phase[me] == settled) && FAULT ->
		phase[me] = stopped; position[me] = NONE; id[me] = NONE; spent++; printf("server %d crashes\n", me) }

	/* SY-11. */
	:: d_step { me == 0 && rollback && !oldSentinel && used == 0 -> oldSentinel = true; printf("a Sentinel is rolled back\n") }
	:: d_step { ALL_SETTLED && !promoted && (me == 0 || forgetful || MISRANKS && id[me] == NONE) -> checkNewest(me) }
	od
}

init {
	atomic {
		LOAD(faults); LOAD(rollback); LOAD(forgetful); LOAD(goal);
		LOAD(no_exit_size); LOAD(no_file_stamps); LOAD(no_label_once); LOAD(no_unassigned);
		LOAD(no_start_verdict); LOAD(no_label_rank); LOAD(no_whole_group); LOAD(no_stays_master);
		run server(0); run server(1); run server(2)
	}
}
