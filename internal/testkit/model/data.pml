/*
 * The servers, the commit barrier and the leaders. Properties:
 *
 *   linearizable  Each released reply shows every write that an earlier reply acknowledged or showed.
 *   durable       With at most k servers lost, some server still has all of those writes.
 *   available     With no server lost so far, a failover is possible after the loss of any k.
 *
 * The Sentinels appear only through what election.pml proves about them. A record is "settled"
 * when a majority has it and has not voted since. Only then are replies released or replicas
 * repointed under it, and each later leader starts from that record or a newer one.
 *
 * Writes are numbered in the order of their execution. A server's history is the set of its
 * writes, and its offset is the size of that set. Server 0 is the first master.
 */
#include "settings.h"

#define SERVERS 5
#define EPOCHS 4
#define NONE 7

/* Bounds. */
hidden byte servers, members, k, writes, elections;
hidden byte restarts, flushes, renewals, delays, detaches; /* how many faults of each kind */
hidden byte changes;      /* members and k may change, up to this k */
hidden byte stepwise;     /* a barrier takes several steps */
hidden byte overlap;      /* a leader reads the members one by one, and continues after a later election */
hidden byte fsync_always; /* a master restarts as a master, with all its writes */
hidden byte as_master;    /* a master restarts as a master, and may have lost writes */
hidden byte rewrites;     /* after a full sync, the append-only file is out of date until a rewrite ends */
hidden byte older;        /* the set of servers that start with an older version; a restart upgrades them */
hidden byte twin;         /* this server is not a member, and the master lists it under the address of server 1 */
hidden byte holds;        /* the proxy holds a reply and runs barriers while it has no lease */
hidden byte probes;       /* barriers run at any time, and the offset is read behind the command on its own connection */
hidden byte queries;      /* the proxy also reads the replicas' own offsets, one at a time */
hidden byte cold;         /* servers have append-only files, and a cold start can continue without some members */
hidden byte stops;        /* how many clean stops */
hidden byte restores;     /* how often the disk of a clean stop is restored or cloned, with its claim */
hidden byte check_durable, check_available, goal;

/* Each switch removes one rule or assumption. */
hidden byte no_barrier, no_read_barrier, no_barrier_order, no_barrier_id, no_member_check;
hidden byte no_freeze, no_known_record, no_fresh_info, no_quorum, no_required, no_inherited_offset;
hidden byte no_run_id, no_discard_check, no_history_check, no_second_id_limit, no_inherited_id;
hidden byte no_verify, no_whole_snapshot, no_cover, no_intact, no_fsync_check;
hidden byte no_confirm, no_own_confirm, no_client_kill, no_delay_bound, no_replica_start;
hidden byte no_rewrite_wait, no_version_join, no_version_lease, no_upgrade_resync, no_snapshot_source;
hidden byte no_lowest_offset, no_member_listed, no_follow, no_lineage;
hidden byte no_probe_connection, no_probe_id, no_forget_offset;
hidden byte no_query_member, no_query_id, no_query_forget;
hidden byte no_cold_master, no_cold_intact, no_cold_restarts;
hidden byte no_claim_exit, no_claim_master, no_claim_process, no_claim_address, no_claim_checksum, no_claim_data;

hidden byte linearizable, durable, available, unreached, i, j, n, set;
hidden short offset;

typedef Server {
	byte follows;       /* itself if it is a master; NONE after it has started as a replica */
	byte history;
	byte id, id2, fork; /* replication IDs, and the offset at which id2 ended */
	bool flushed;       /* it has no data, but still reports its IDs and its offset */
	bool rewriting;     /* its append-only file has none of the writes */
	bool old;           /* it runs the older version */
	unsigned skipped : 2; /* the writes that its history and offset include, but its data does not */
	byte orders         /* REPLICAOF commands in flight, as a set of targets; itself means NO ONE */
}

typedef Record {
	byte k;             /* 0 if the epoch has no record */
	byte master, id, members;
	byte running;       /* the members that still have the record's run ID */
	byte resumed;       /* the members whose process has a claim that counts under this record */
	bool imaged;        /* the claim in the disk image counts under this record */
	byte inheritedID, inherited
}

#define IDLE 0
#define READING 1
#define SELECTING 2
#define PROMOTING 3

typedef Attempt {
	byte phase;
	byte base;          /* the epoch of the leader's record */
	byte replied, required;
	byte chosen, id, length; /* the selected server, with its replication ID and offset at that time */
	bool recovering
}

Server server[SERVERS];
Record record[EPOCHS];
Attempt attempt[EPOCHS];
byte epoch, settled;
byte written;
byte seen; /* the writes that released replies have acknowledged or shown */
byte restarted, flushed, renewed, delayed, detached, stopped, restored;
byte imageOf, imageHistory, imageID; /* a copy of one disk after a clean stop; imageID is 0 if there is none */
unsigned unknown : 2; /* the writes that the older version cannot execute */
bool disconnected;    /* the master does not list server 1 */
byte intact;          /* the servers whose data is that of an append-only file which lacks at most its last write */
byte unsynced;        /* the last write of each master that has restarted */

/* The reply that the proxy holds. */
#define ARRIVED 1
#define MEASURED 2
#define PASSED 3
byte stage, reply, target;
byte committed;          /* one more than the highest offset that any INFO has confirmed under this record, or 0 */
byte attested[SERVERS];  /* one more than the offset that a replica has reported under this record, or 0 */
byte early;              /* the offset in the latest INFO on another connection */
bool marked;             /* the reply has taken the path that the goal requires */

#define OFFSET(s) COUNT(server[s].history)
#define DATA(s) (server[s].flushed -> 0 : server[s].history & ~server[s].skipped)
#define MASTER(s) (server[s].follows == (s))
#define REPLICA(s) (!MASTER(s) && server[s].follows != NONE)
#define UP(s) server[s].follows
#define SAME_HISTORY(s, m) (server[s].id == server[m].id && (server[s].history & ~server[m].history) == 0)
#define STREAMS(s, m) ((s) != (m) && UP(s) == (m) && !server[s].flushed && SAME_HISTORY(s, m))
#define CONTINUES(s, m) (!server[s].flushed && server[s].id != 0 && server[s].id == server[m].id2 && OFFSET(s) <= server[m].fork)
/* A replica serves other replicas while its own link is up. */
#define SERVES(s) (MASTER(s) || REPLICA(s) && MASTER(UP(s)) && STREAMS(s, UP(s)))
#define OLDER(s, m) (server[s].old && !server[m].old)
#define INTACT(e) (MASTER(record[e].master) && HAS(record[e].running, record[e].master))

/* SY-4: sets offset to how much of the history of record e server s has, or to -1. */
inline measure(e, s) {
	if
	:: server[s].flushed && !MASTER(s) && !no_discard_check -> offset = -1
	:: else ->
		if
		:: server[s].id == record[e].id || no_history_check -> offset = OFFSET(s)
		:: else ->
			offset = (server[s].id2 != record[e].id -> -1 : (no_second_id_limit -> OFFSET(s) : server[s].fork));
			if
			:: offset >= 0 || record[e].inheritedID == 0 || no_inherited_id
			:: else ->
				offset = (server[s].id == record[e].inheritedID -> OFFSET(s) : (server[s].id2 == record[e].inheritedID -> server[s].fork : -1));
				offset = MIN(offset, record[e].inherited)
			fi
		fi
	fi
}

/* SY-4: like measure, but also -1 unless s is a valid member. */
inline assess(e, s) {
	measure(e, s);
	IF(!HAS((no_run_id -> record[e].members : record[e].running | record[e].resumed), s), offset = -1)
}

inline clearAttempt(e) {
	attempt[e].phase = IDLE; attempt[e].base = 0; attempt[e].replied = 0;
	attempt[e].required = 0; attempt[e].chosen = 0; attempt[e].id = 0; attempt[e].length = 0; attempt[e].recovering = false
}

inline setRecord(e, newK, newMaster, newID, newMembers, newRunning, fromID, fromOffset) {
	record[e].k = newK; record[e].master = newMaster; record[e].id = newID; record[e].members = newMembers;
	record[e].running = newRunning; record[e].inheritedID = fromID; record[e].inherited = fromOffset;
	record[e].resumed = 0; record[e].imaged = false
}

inline newID(s, keepOld) {
	server[s].id2 = (keepOld -> server[s].id : 0); server[s].fork = (keepOld -> OFFSET(s) : 0);
	/* Reusing an ID that nothing refers to any more keeps the state space small. */
	n = 2 + s;
	i = 0;
	do
	:: i == SERVERS -> break
	:: else ->
		if
		:: imageID == n || server[i].id == n || server[i].id2 == n || i < EPOCHS && (record[i].id == n || record[i].inheritedID == n || attempt[i].id == n) -> n = n + SERVERS; i = 0
		:: else -> i++
		fi
	od;
	server[s].id = n
}

/* REPLICAOF, followed by CLIENT KILL (SY-13). */
inline replicaOf(s, m) {
	printf("server %d now follows %d\n", s, m);
	IF(m == s && !MASTER(s), newID(s, true));
	server[s].follows = m;
	server[s].orders = (no_client_kill -> server[s].orders & ~BIT(m) : 0)
}

inline checkDurable() {
	set = 0;
	for (i : 0 .. SERVERS - 1) { set = set | DATA(i) }
	CHECK(durable, !check_durable || restarted + flushed + restored > record[settled].k || (seen & ~set) == 0)
}

/* The server is not a valid member until it rejoins. */
inline invalidate(s) {
	for (i : 0 .. EPOCHS - 1) {
		record[i].running = record[i].running & ~BIT(s); record[i].resumed = record[i].resumed & ~BIT(s);
		IF(attempt[i].phase == PROMOTING && attempt[i].chosen == s && !no_verify, clearAttempt(i)) /* SY-6 */
	}
}

/* The server comes back with its first kept writes, and with its replication ID if it has a snapshot. */
inline restart(s, kept, snapshot) {
	restarted++;
	printf("server %d restarts with offset %d\n", s, kept);
	IF(cold && MASTER(s), unsynced = unsynced | (HAS(server[s].history, 1) -> BIT(1) : server[s].history));
	/* A second restart neither repairs a file nor finds anything unsynced in it. */
	set = (UP(s) == NONE -> HAS(intact, s) && kept >= OFFSET(s) : kept + 1 >= OFFSET(s));
	intact = (cold && !snapshot && set -> intact | BIT(s) : intact & ~BIT(s));
	for (i : 0 .. 2) { IF(OFFSET(s) > kept, server[s].history = server[s].history & ~BIT(2 - i)) }
	server[s].id = (snapshot -> server[s].id : 0); server[s].id2 = 0; server[s].fork = 0;
	server[s].flushed = false; server[s].orders = 0; server[s].rewriting = false;
	server[s].old = false; server[s].skipped = server[s].skipped & server[s].history;
	/* Assumption: a server that has skipped a write needs a full sync after its upgrade. */
	IF(server[s].skipped && !no_upgrade_resync, server[s].id = 0);
	if
	:: MASTER(s) && (fsync_always || as_master || no_replica_start) -> newID(s, snapshot)
	:: else -> server[s].follows = NONE
	fi;
	invalidate(s);
	checkDurable()
}

inline loadSnapshot(s, writesInIt, idInIt) {
	server[s].history = writesInIt; server[s].id = idInIt; server[s].id2 = 0; server[s].fork = 0;
	server[s].flushed = false; server[s].orders = 0; server[s].follows = NONE;
	server[s].skipped = server[s].skipped & server[s].history;
	invalidate(s)
}

/*
 * SY-31. A claim names the stopped process, and a master that had exited by then, which may be the same.
 * A crash at any step of the stop or the start, and a supervisor of a release without claims, are a
 * restart from a snapshot. A Sentinel without claims is a leader that does not read the server, and
 * repointing never depends on a claim.
 */
#define CLAIMS(e, s) (HAS(record[e].resumed, s) && UP(s) == NONE || \
	HAS((no_claim_process -> record[e].members : record[e].running), s) && \
	(s == record[e].master || !HAS(record[e].running, record[e].master) || no_claim_exit))

inline stopCleanly(s, copied) {
	stopped++;
	printf("server %d stops cleanly, and loads its final snapshot\n", s);
	set = 0;
	for (j : 0 .. EPOCHS - 1) { IF(CLAIMS(j, s) && (!server[s].flushed || no_claim_data), set = set | BIT(j)) }
	/* The snapshot of a server that has discarded its data still has the position. */
	IF(server[s].flushed && no_claim_data, server[s].skipped = server[s].history);
	IF(server[s].flushed && !no_claim_data, server[s].history = 0; server[s].id = 0);
	loadSnapshot(s, server[s].history, server[s].id);
	for (j : 0 .. EPOCHS - 1) {
		IF(HAS(set, j), record[j].resumed = record[j].resumed | BIT(s));
		IF(copied, record[j].imaged = HAS(set, j))
	}
	IF(copied, imageOf = s; imageHistory = server[s].history; imageID = server[s].id; printf("its disk was copied before that start\n"))
}

/* This also covers a claim that a start has failed to erase. An older snapshot does not match the claim's checksum. */
inline restoreImage(s, isOlder) {
	restored++;
	printf("server %d starts from the copy of disk %d; older snapshot: %d\n", s, imageOf, isOlder);
	loadSnapshot(s, (isOlder -> 0 : imageHistory), imageID);
	for (j : 0 .. EPOCHS - 1) {
		IF(record[j].imaged && (s == imageOf || no_claim_address) && (!isOlder || no_claim_checksum), record[j].resumed = record[j].resumed | BIT(s))
	}
	checkDurable()
}

#define LOSSY (restarted < restarts && !(fsync_always && MASTER(me)))
/* Assumption: a server that flushes its data after its selection is loading a whole snapshot, and refuses the promotion. */
#define DELIVER(m) d_step { HAS(server[me].orders, m) && (m != me || !server[me].flushed || no_whole_snapshot) -> printf("delayed: "); replicaOf(me, m) }
/* Assumption: no server takes a snapshot from a replica that has skipped a write. */
#define COPIES_GAP (server[UP(me)].skipped && !MASTER(UP(me)) && !STREAMS(me, UP(me)) && !CONTINUES(me, UP(me)) && !no_snapshot_source)

/* SY-13. Without the confirmation, a Sentinel acts on any record that it may have. */
#define CONFIRMED(e) (e == settled && (e == epoch || no_confirm) || e < settled && no_confirm || e > settled && no_own_confirm)
#define MAY_REPOINT(e) (record[e].k > 0 && record[e].master != me && CONFIRMED(e))
#define REPOINT(e) \
	d_step { MAY_REPOINT(e) && UP(me) != record[e].master -> j = record[e].master; replicaOf(me, j) } \
	:: d_step { MAY_REPOINT(e) && delayed < delays -> \
		delayed++; server[me].orders = server[me].orders | BIT(record[e].master); \
		printf("REPLICAOF %d is sent to server %d under record %d\n", record[e].master, me, e) }

proctype redis(byte me) {
end:	do
	/* Any master executes writes. They also stand for the PINGs and hellos that move its offset. */
	:: d_step { MASTER(me) && written < writes ->
		IF(older && !server[me].old, unknown = unknown | BIT(written));
		server[me].history = server[me].history | BIT(written); written++;
		printf("server %d executes write %d\n", me, written) }

	:: d_step { REPLICA(me) && SERVES(UP(me)) && !(STREAMS(me, UP(me)) && OFFSET(me) == OFFSET(UP(me))) && !COPIES_GAP ->
		j = UP(me);
		intact = intact & ~BIT(me);
		if
		:: STREAMS(me, j) ->
			set = server[j].history & ~server[me].history;
			server[me].history = server[me].history | (set & -set);
			printf("server %d replicates up to offset %d\n", me, OFFSET(me));
			IF(server[me].old && (set & -set & unknown),
				server[me].skipped = server[me].skipped | (set & -set); printf("server %d skips that write\n", me))
		:: CONTINUES(me, j) ->
			server[me].id2 = server[me].id; server[me].fork = OFFSET(me); server[me].id = server[j].id;
			printf("server %d continues from server %d with a partial sync\n", me, j)
		:: else ->
			server[me].history = server[j].history; server[me].flushed = server[j].flushed;
			server[me].id = server[j].id; server[me].id2 = 0; server[me].fork = 0;
			server[me].skipped = server[j].skipped;
			printf("server %d completes a full sync from server %d\n", me, j);
			server[me].rewriting = rewrites;
			checkDurable()
		fi }

	/* A full sync can start at any time. This state is both "loading" and "interrupted". */
	:: d_step { flushed < flushes && REPLICA(me) && SERVES(UP(me)) && !server[me].flushed ->
		flushed++; server[me].flushed = true;
		printf("server %d discards its data for a full sync\n", me);
		checkDurable() }

	:: d_step { server[me].rewriting -> server[me].rewriting = false; printf("server %d ends its rewrite\n", me) }
	:: d_step { twin && me == 1 -> disconnected = !disconnected; printf("server 1 is disconnected: %d\n", disconnected) }

	:: d_step { LOSSY -> restart(me, 0, false) }
	:: d_step { LOSSY && !server[me].flushed -> restart(me, 0, true) }
	:: d_step { LOSSY && !server[me].flushed && OFFSET(me) >= 1 -> restart(me, 1, true) }
	:: d_step { LOSSY && !server[me].flushed && OFFSET(me) >= 2 -> restart(me, 2, true) }
	:: d_step { LOSSY && cold && OFFSET(me) >= 1 -> restart(me, 1, false) }
	:: d_step { LOSSY && cold && OFFSET(me) >= 2 -> restart(me, 2, false) }
	:: d_step { restarted < restarts && fsync_always && MASTER(me) -> restart(me, (server[me].rewriting -> 0 : 3), false) }

	:: d_step { stopped < stops -> stopCleanly(me, false) }
	:: d_step { stopped < stops && restored < restores && imageID == 0 -> stopCleanly(me, true) }
	:: d_step { restored < restores && imageID != 0 -> restoreImage(me, false) }
	:: d_step { restored < restores && imageID != 0 -> restoreImage(me, true) }

	/* SY-20. The command may reach any server at any time, which includes every delay. */
	:: d_step { detached < detaches && UP(me) != NONE -> detached++; server[me].follows = NONE; printf("server %d is detached\n", me) }

	/* A master takes a new ID when it frees or creates its backlog. */
	:: d_step { renewed < renewals && MASTER(me) ->
		renewed++; newID(me, false); printf("server %d takes a new replication ID\n", me) }

	:: REPOINT(0) :: REPOINT(1) :: REPOINT(2) :: REPOINT(3)
	:: DELIVER(0) :: DELIVER(1) :: DELIVER(2) :: DELIVER(3) :: DELIVER(4)
	od
}

#define ROUTE record[settled].master
/* SY-15. The Sentinels may not know the version of a member that has restarted. */
#define OLDER_MEMBER(s) (HAS(record[settled].running, s) && OLDER(s, ROUTE))
#define MIXED (older && (OLDER_MEMBER(0) || OLDER_MEMBER(1) || OLDER_MEMBER(2) || OLDER_MEMBER(3) || OLDER_MEMBER(4)))
#define LEASED ((epoch == settled || no_freeze) && (!MIXED || no_version_lease))
#define SERVING (MASTER(ROUTE) && (server[ROUTE].id == record[settled].id || no_barrier_id))
#define LISTED(s) (STREAMS(s, ROUTE) && !((s) == 1 && disconnected))
/* Assumption: the master lists the twin only while it lists the member too. */
#define TWIN_LISTED (twin && LISTED(twin) && (LISTED(1) || no_member_listed))

/* The goals show that the model is not safe merely because it does nothing. checks.txt names them. */
inline release(shown) {
	IF(shown != seen, printf("the proxy releases a reply that shows the writes %d (a bit set)\n", shown));
	seen = seen | shown;
	CHECK(unreached, !(goal == 1 && seen != 0));
	CHECK(unreached, !(goal == 2 && ROUTE != 0 && COUNT(seen) > record[settled].inherited && record[settled].inherited > 0));
	CHECK(unreached, !(goal == 3 && seen != 0 && (record[settled].members & BIT(members) - 1) != BIT(members) - 1 && HAS(record[settled].members, members)));
	CHECK(unreached, !(goal == 4 && seen != 0 && record[settled].k != k));
	CHECK(unreached, !(goal == 5 && seen != 0 && ROUTE == 0 && restarted > 0 && record[settled].id != 1));
	CHECK(unreached, !(goal == 6 && seen != 0 && restarted > 0 && COUNT(record[settled].running) == members));
	CHECK(unreached, !(goal == 7 && seen != 0 && flushed > 0 && ROUTE == 1 && marked));
	CHECK(unreached, !(goal == 8 && (seen & unknown) != 0 && ROUTE != 0 && server[0].old));
	CHECK(unreached, !(goal == 9 && seen != 0 && HAS(older, ROUTE) && restarted > 0));
	CHECK(unreached, !(goal == 10 && shown != 0 && ROUTE == 0 && OFFSET(2) == 0 && TWIN_LISTED));
	CHECK(unreached, !(goal == 12 && shown != 0 && ROUTE == 0 && HAS(intact, 0) && HAS(record[settled].running, 2) && STREAMS(2, 0)));
	CHECK(unreached, !(goal == 15 && shown != 0 && stopped == members && ROUTE == 0 && record[settled].inherited > 0 && marked));
	CHECK(unreached, !(goal == 16 && shown != 0 && stopped == members && ROUTE != 0 && record[settled].inherited > 0 && marked));
	CHECK(unreached, !(goal == 11 && shown != 0 && marked))
}

/* SY-3. Sets n to the number of members with an offset. The master lists replicas by address, so a restarted member counts. */
inline count(wanted) {
	n = 0;
	for (i : 0 .. SERVERS - 1) {
		set = LISTED(i) && OFFSET(i) >= wanted;
		if
		:: i == 1 && i != ROUTE && TWIN_LISTED ->
			set = (no_lowest_offset || !LISTED(1) -> set || OFFSET(twin) >= wanted : set && OFFSET(twin) >= wanted)
		:: else
		fi;
		IF(set && (HAS(record[settled].members, i) || no_member_check), n++)
	}
}

/* The release follows the confirmation immediately. The setting holds separates the two. */
inline confirm(shown, wanted) {
	count(wanted);
	IF(n >= record[settled].k || no_barrier, release(shown))
}

inline dropReply() {
	stage = 0; reply = 0; target = 0;
	IF(goal != 7 && goal < 15, marked = false)
}

inline pass() {
	printf("the barrier passes under record %d\n", settled);
	stage = PASSED; target = 0
}

/* A reply that passes the barrier must show all that was seen before its command was sent. */
#define CURRENT ((seen & ~DATA(ROUTE)) == 0)
#define STALE 128

/* SY-30. The proxy also requires a link, but a replica can lose that, and its data, just after its reply. */
#define ATTESTS(s) (queries && (s) != ROUTE && REPLICA(s) && (HAS(record[settled].running, s) || no_query_member) && \
	(server[s].id == record[settled].id || no_query_id))
#define QUERY(s) d_step { ATTESTS(s) -> attested[s] = OFFSET(s) + 1; printf("server %d reports offset %d\n", s, OFFSET(s)) }
#define ATTESTED ((attested[0] > target) + (attested[1] > target) + (attested[2] > target) + (attested[3] > target))

/* The reply to a write and a read just after it are the same here: both expose the master's data. */
proctype proxy() {
end:	do
	:: d_step { !stepwise && LEASED && SERVING ->
		CHECK(linearizable, CURRENT);
		confirm(DATA(ROUTE), OFFSET(ROUTE)) }

	:: d_step { stepwise && (LEASED || holds) && stage == 0 ->
		stage = ARRIVED; reply = DATA(ROUTE) | (CURRENT -> 0 : STALE);
		printf("a reply arrives from server %d\n", ROUTE) }
	:: d_step { stage == ARRIVED && SERVING ->
		stage = MEASURED; target = (no_barrier_order -> COUNT(seen) : OFFSET(ROUTE));
		printf("the barrier's offset is %d\n", target) }
	:: d_step { !holds && stage == MEASURED && LEASED && SERVING ->
		confirm(reply & ~STALE, target);
		IF(n >= record[settled].k || no_barrier, CHECK(linearizable, reply < STALE); dropReply()) }

	/* A command that was sent under a lease can be executed and confirmed after the next election. */
	:: d_step { holds && stage == MEASURED && SERVING -> count(target); IF(n >= record[settled].k, pass()) }
	:: d_step { stage == PASSED && LEASED -> release(reply & ~STALE); CHECK(linearizable, reply < STALE); dropReply() }

	/*
	 * The proxy cannot tell in which order the master has served two connections. Any number of overlapping
	 * barriers, probes and polls can therefore read the acknowledgements before or after the command.
	 */
	:: d_step { probes && SERVING ->
		for (j : 0 .. writes) { count(j); IF(n >= record[settled].k, committed = MAX(committed, j + 1)) }
		IF(no_probe_connection, early = OFFSET(ROUTE));
		printf("the members have acknowledged offset %d\n", committed - 1) }
	/* A correct probe is the step to MEASURED above. ROLE would show a master, but no replication ID. */
	:: d_step { stage == ARRIVED && no_probe_id && MASTER(ROUTE) -> stage = MEASURED; target = OFFSET(ROUTE) }
	:: d_step { stage == ARRIVED && no_probe_connection && SERVING -> stage = MEASURED; target = early }
	:: d_step { stage == MEASURED && target < committed && LEASED ->
		CHECK(unreached, !(goal == 13 && reply != 0));
		release(reply & ~STALE); CHECK(linearizable, reply < STALE); dropReply() }

	:: QUERY(0) :: QUERY(1) :: QUERY(2) :: QUERY(3)
	:: d_step { stage == MEASURED && ATTESTED >= record[settled].k && LEASED ->
		CHECK(unreached, !(goal == 14 && reply != 0));
		release(reply & ~STALE); CHECK(linearizable, reply < STALE); dropReply() }

	:: d_step { no_read_barrier && LEASED && SERVING -> release(DATA(ROUTE)) }
	od
}

#define A attempt[me]
#define BASE record[attempt[me].base]
#define LEADS (A.phase != IDLE && me <= epoch)

/* The leader has the settled record, or a newer one that has reached only a minority. */
#define ELECT(e) d_step { \
	me == epoch + 1 && A.phase == IDLE && e < me && record[e].k > 0 && (e >= settled || no_known_record) -> \
	for (i : 1 .. EPOCHS - 1) { IF(attempt[i].phase != PROMOTING && !overlap, clearAttempt(i)) }; \
	A.phase = READING; A.base = e; \
	IF(!no_fresh_info, epoch = me; printf("leader %d is elected with record %d\n", me, e)) }

/*
 * SY-5. Any N - k valid members may be the ones that reply. The (N - k)th lowest offset of a
 * larger set is the highest offset of one such quorum.
 */
inline read(s) {
	assess(A.base, s);
	if
	:: offset >= 0 && A.phase == READING && !HAS(A.replied, s) ->
		printf("leader %d reads offset %d from server %d\n", me, offset, s);
		A.replied = A.replied | BIT(s);
		IF(!no_inherited_offset && server[s].id != BASE.inheritedID && server[s].id2 != BASE.inheritedID, offset = MAX(offset, BASE.inherited));
		A.required = (s == BASE.master -> offset : MAX(A.required, offset));
		if
		:: s == BASE.master || COUNT(A.replied) >= COUNT(BASE.members) - BASE.k - no_quorum ->
			A.phase = SELECTING; A.replied = 0
		:: else
		fi
	:: else
	fi
}

#define MAYBE_READ(s) if :: d_step { s < servers && A.phase == READING -> read(s) } :: skip fi

inline promote(s, late) {
	A.phase = PROMOTING; A.chosen = s; A.id = server[s].id; A.length = (server[s].flushed -> 0 : OFFSET(s));
	printf("leader %d promotes server %d\n", me, s);
	if
	:: late -> delayed++; server[s].orders = server[s].orders | BIT(s)
	:: else -> replicaOf(s, s)
	fi
}

/* SY-5. The ranking is left open: any valid member with the required offset can be the best. */
#define COMPLETE(s) ((offset >= A.required || offset >= 0 && no_required) && (!server[s].rewriting || no_rewrite_wait))
#define SELECT(s) \
	d_step { LEADS && A.phase == SELECTING && HAS(BASE.members, s) && !(s == BASE.master && INTACT(A.base)) -> \
		assess(A.base, s); IF(COMPLETE(s), promote(s, false)) } \
	:: d_step { LEADS && A.phase == SELECTING && HAS(BASE.members, s) && !MASTER(s) && delayed < delays -> \
		assess(A.base, s); IF(COMPLETE(s), promote(s, true)) }

/*
 * SY-11. The other members may be missing, and may still be running. The properties give up only
 * the master's unsynced write, and only if more than k servers have really restarted.
 */
#define FILES (BASE.members & ~BASE.running & (no_cold_intact -> BASE.members : intact))
#define COLD_START(s) d_step { \
	cold && LEADS && A.phase == READING && A.replied == 0 && HAS(FILES, s) && \
	(s == BASE.master || no_cold_master) && (COUNT(FILES) > BASE.k || no_cold_restarts) -> \
	IF(restarted > BASE.k, seen = seen & ~(unsynced & ~DATA(s))); \
	A.recovering = true; promote(s, false) }

/* SY-8, SY-15. Replicas in sync may join or rejoin, any replica may leave, and k may change. */
#define MAY_JOIN(s) (STREAMS(s, BASE.master) && (!OLDER(s, BASE.master) || no_version_join))
#define MAYBE_CHANGE(s) \
	if \
	:: s != BASE.master && MAY_JOIN(s) && !HAS(BASE.running, s) -> joining = joining | BIT(s) \
	:: s != BASE.master && HAS(BASE.members, s) && leaving == 0 -> leaving = BIT(s) \
	:: skip \
	fi

inline change(newK) {
	set = (BASE.running | joining | BIT(BASE.master)) & ~leaving;
	n = 0;
	for (i : 0 .. SERVERS - 1) {
		IF(HAS(set, i) && STREAMS(i, BASE.master) && (OFFSET(i) == OFFSET(BASE.master) || no_cover), n++)
	}
	if
	:: n >= newK ->
		setRecord(me, newK, BASE.master, server[BASE.master].id, (BASE.members | joining) & ~leaving, set, 0, 0);
		IF(record[me].id == BASE.id, record[me].inheritedID = BASE.inheritedID; record[me].inherited = BASE.inherited);
		printf("leader %d creates a record with k = %d and the members %d (a bit set)\n", me, newK, record[me].members);
		IF(goal == 7 && HAS(joining, 1), marked = true);
		clearAttempt(me)
	:: else
	fi;
	joining = 0; leaving = 0
}

/* The proxy keeps its reply if record e keeps the master and its replication ID, but discards every confirmation. A probe stays. */
inline follow(e) {
	IF(!no_forget_offset || record[e].id != record[settled].id, committed = 0);
	for (i : 0 .. SERVERS - 1) { IF(!no_query_forget || record[e].id != record[settled].id, attested[i] = 0) }
	if
	:: holds && stage != 0 && (record[e].master == ROUTE && record[e].id == record[settled].id || no_lineage) ->
		IF(!no_follow && !(probes && stage == MEASURED), stage = ARRIVED; target = 0);
		IF(goal == 11 && record[e].members != record[settled].members, marked = true)
	:: else -> dropReply()
	fi
}

inline checkAvailable() {
	n = 0;
	for (j : 0 .. SERVERS - 1) {
		assess(me, j);
		CHECK(available, !HAS(record[me].members, j) || offset >= 0);
		IF(offset >= record[me].inherited, n++)
	}
	CHECK(available, n > record[me].k)
}

/*
 * One process per epoch. Several can be active, and each can stop permanently after any step, which
 * is a leader that dies.
 */
proctype leader(byte me) {
	byte joining, leaving;
end:	do
	:: ELECT(0) :: ELECT(1) :: ELECT(2)
	:: d_step { me == epoch + 1 && A.phase != IDLE -> epoch = me; printf("leader %d is elected\n", me) } /* no_fresh_info */

	:: atomic { A.phase == READING ->
		MAYBE_READ(0); MAYBE_READ(1); MAYBE_READ(2); MAYBE_READ(3); MAYBE_READ(4);
		d_step { IF(A.phase == READING && !overlap, A.replied = 0; A.required = 0) } }
	:: SELECT(0) :: SELECT(1) :: SELECT(2) :: SELECT(3) :: SELECT(4)
	:: COLD_START(0) :: COLD_START(1) :: COLD_START(2) :: COLD_START(3) :: COLD_START(4)

	/* SY-10. */
	:: d_step { LEADS && A.phase == READING && A.replied == 0 && !HAS(BASE.running, BASE.master) &&
		(fsync_always || no_fsync_check) && MASTER(BASE.master) ->
		A.recovering = true; j = BASE.master; promote(j, false) }

	/* SY-6. */
	:: d_step { A.phase == PROMOTING && MASTER(A.chosen) ->
		j = A.chosen;
		offset = (server[j].id == A.id -> OFFSET(j) : (server[j].id2 == A.id -> server[j].fork : -1));
		if
		:: offset >= A.length && !(server[j].flushed && A.length > 0 && OFFSET(j) == A.length) || no_verify ->
			setRecord(me, BASE.k, A.chosen, server[A.chosen].id, BASE.members, BASE.running | BIT(A.chosen),
				(A.recovering -> 0 : BASE.id), A.required);
			IF(no_claim_master, record[me].resumed = BASE.resumed; record[me].imaged = BASE.imaged);
			IF(goal >= 15 && BASE.running == 0, marked = true);
			printf("leader %d creates a record with master %d\n", me, A.chosen);
			clearAttempt(me)
		:: else -> A.phase = SELECTING; A.chosen = 0; A.id = 0; A.length = 0
		fi }

	/* SY-8: repeat the record, or change it. */
	:: d_step { LEADS && A.phase == READING && A.replied == 0 && INTACT(A.base) ->
		setRecord(me, BASE.k, BASE.master, BASE.id, BASE.members, BASE.running, BASE.inheritedID, BASE.inherited);
		printf("leader %d repeats record %d\n", me, A.base);
		clearAttempt(me) }
	:: atomic { changes && LEADS && A.phase == READING && A.replied == 0 && (INTACT(A.base) || no_intact && MASTER(BASE.master)) ->
		MAYBE_CHANGE(0); MAYBE_CHANGE(1); MAYBE_CHANGE(2); MAYBE_CHANGE(3); MAYBE_CHANGE(4);
		if
		:: d_step { change(1) }
		:: d_step { changes >= 2 -> change(2) }
		fi }

	/* The record reaches a majority. Older attempts and records cannot matter any more. */
	:: d_step { me == epoch && settled < me && record[me].k > 0 ->
		follow(me);
		settled = me;
		printf("record %d is settled\n", me);
		for (i : 0 .. EPOCHS - 1) {
			IF(i < me || attempt[i].phase != IDLE, clearAttempt(i));
			IF(i < me && !no_known_record && !no_confirm, setRecord(i, 0, 0, 0, 0, 0, 0, 0))
		}
		/* CLIENT KILL does not reach a replica that already follows the new master. Assumption: no older command is on its way. */
		for (i : 0 .. SERVERS - 1) {
			IF(i != ROUTE && UP(i) == ROUTE && !no_delay_bound, server[i].orders = server[i].orders & (BIT(i) | BIT(ROUTE)))
		}
		IF(check_available, checkAvailable()) }
	od
}

init {
	byte s;
	atomic {
		LOAD(servers); LOAD(members); LOAD(k); LOAD(writes); LOAD(elections);
		LOAD(restarts); LOAD(flushes); LOAD(renewals); LOAD(delays); LOAD(detaches);
		LOAD(changes); LOAD(stepwise); LOAD(overlap); LOAD(fsync_always); LOAD(as_master);
		LOAD(rewrites); LOAD(older); LOAD(twin); LOAD(holds); LOAD(probes);
		LOAD(no_probe_connection); LOAD(no_probe_id); LOAD(no_forget_offset);
		LOAD(queries); LOAD(no_query_member); LOAD(no_query_id); LOAD(no_query_forget);
		LOAD(check_durable); LOAD(check_available); LOAD(goal);
		LOAD(no_barrier); LOAD(no_read_barrier); LOAD(no_barrier_order); LOAD(no_barrier_id); LOAD(no_member_check);
		LOAD(no_freeze); LOAD(no_known_record); LOAD(no_fresh_info); LOAD(no_quorum); LOAD(no_required); LOAD(no_inherited_offset);
		LOAD(no_run_id); LOAD(no_discard_check); LOAD(no_history_check); LOAD(no_second_id_limit); LOAD(no_inherited_id);
		LOAD(no_verify); LOAD(no_whole_snapshot); LOAD(no_cover); LOAD(no_intact); LOAD(no_fsync_check);
		LOAD(no_confirm); LOAD(no_own_confirm); LOAD(no_client_kill); LOAD(no_delay_bound); LOAD(no_replica_start);
		LOAD(no_rewrite_wait); LOAD(no_version_join); LOAD(no_version_lease); LOAD(no_upgrade_resync);
		LOAD(no_snapshot_source);
		LOAD(no_lowest_offset); LOAD(no_member_listed); LOAD(no_follow); LOAD(no_lineage);
		LOAD(cold); LOAD(no_cold_master); LOAD(no_cold_intact); LOAD(no_cold_restarts);
		LOAD(stops); LOAD(restores); LOAD(no_claim_exit); LOAD(no_claim_master); LOAD(no_claim_process);
		LOAD(no_claim_address); LOAD(no_claim_checksum); LOAD(no_claim_data);
		assert(k > 0 && k < members && members <= servers && servers <= SERVERS && writes <= 2 && elections < EPOCHS);
		assert((!twin || twin >= members && twin < servers && !changes) && (!holds || stepwise));

		setRecord(0, k, 0, 1, BIT(members) - 1, BIT(members) - 1, 0, 0);
		for (s : 0 .. SERVERS - 1) {
			if
			:: s < servers -> server[s].id = 1; server[s].old = HAS(older, s); run redis(s)
			:: else -> server[s].follows = NONE
			fi
		}
		for (s : 1 .. elections) { run leader(s) }
		run proxy()
	}
}
