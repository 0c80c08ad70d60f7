package divergence

import "gosentinel/replication"

var (
	redis62  = replication.Version{Major: 6, Minor: 2}
	redis70  = replication.Version{Major: 7}
	redis88  = replication.Version{Major: 8, Minor: 8}
	redis812 = replication.Version{Major: 8, Minor: 12}
	valkey91 = replication.Version{Valkey: true, Major: 9, Minor: 1}
	valkey92 = replication.Version{Valkey: true, Major: 9, Minor: 2}

	everyCopy = []Copy{PromptReplica, LateReplica, Replay}
)

// Tested are the servers that `make moments` compares, each product in ascending order.
var Tested = []replication.Version{redis62, redis70, redis88, redis812, valkey91, valkey92}

// Bugs are all known differences. Each needs lines in integration/outages/testdata/writes.txt that
// show it and that avoid it, and its row in docs/reference/guarantees.md.
var Bugs = []Bug{
	{
		ID: "vector-update", Versions: []replication.Version{redis88, redis812}, Copies: everyCopy,
		Commands: []string{"VADD"}, LosesValues: true,
		Trigger:    "`VADD` for an existing element",
		Effect:     "the element has its old vector and attributes",
		Workaround: "In one transaction, send `VREM`, then `VADD` with the original options and `SETATTR` for all attributes, and set the key's TTL again if it has one. Change attributes alone with `VSETATTR`.",
	},
	{
		ID: "field-persist", Versions: []replication.Version{redis88}, Copies: []Copy{LateReplica, Replay},
		Commands: []string{"HPERSIST", "HGETEX"}, Needs: FieldTTLs, LosesValues: true,
		Trigger:    "`HPERSIST` or `HGETEX … PERSIST`",
		Effect:     "the field is missing",
		Workaround: "Set a distant expiry time with `HEXPIREAT`, or write the value again with `HSET`.",
	},
	{
		ID: "field-read", Versions: []replication.Version{redis88, redis812}, Copies: []Copy{Replay},
		Commands: []string{"HINCRBY", "HSETEX", "SORT"}, Needs: FieldTTLs, LosesValues: true,
		Trigger:    "`HINCRBY`, `HSETEX … FXX` or `SORT … STORE` that reads a hash field with a TTL",
		Effect:     "the counter has restarted, or the value is missing",
		Workaround: "Read the field in a script, and write the result with `HSET` and `HEXPIRE`, or with `RPUSH`.",
	},
	{
		ID: "approximate-trim", Versions: []replication.Version{redis88}, Since: replication.Version{Major: 8, Minor: 2}, Copies: everyCopy,
		Commands: []string{"XADD", "XTRIM"}, Needs: ConsumerGroups,
		Trigger:    "`XADD` or `XTRIM` with `~` and `DELREF` or `ACKED`",
		Effect:     "some trimmed entries are back",
		Workaround: "Trim exactly, without `~`.",
	},
	{
		ID: "deleted-entry", Versions: []replication.Version{redis88}, Copies: everyCopy,
		Commands: []string{"XDELEX"}, Needs: ConsumerGroups,
		Trigger:    "`XDELEX … DELREF` for an entry that is already deleted",
		Effect:     "the entry is pending again",
		Workaround: "Send `XACK` for each group.",
	},
	{
		ID: "pending-reread", Versions: Tested, Copies: everyCopy,
		Commands:   []string{"XREADGROUP"},
		Trigger:    "`XREADGROUP` with an ID instead of `>`",
		Effect:     "delivery counts and idle times omit that read",
		Workaround: "List the consumer's own entries with `XPENDING`, and read them with `XCLAIM`.",
	},
	{
		ID: "empty-consumer", Versions: []replication.Version{redis62, redis70, redis88, valkey91, valkey92}, Copies: everyCopy,
		Commands:   []string{"XREADGROUP", "XCLAIM", "XAUTOCLAIM"},
		Trigger:    "`XREADGROUP`, `XCLAIM` or `XAUTOCLAIM` that returns nothing to a new consumer",
		Effect:     "the consumer can be missing until its next read",
		Workaround: "Create it with `XGROUP CREATECONSUMER`.",
	},
	{
		ID: "group-lag", Versions: []replication.Version{redis70}, Copies: everyCopy,
		Commands:   []string{"XREADGROUP"},
		Trigger:    "`XREADGROUP`",
		Effect:     "`XINFO` has wrong `entries-read` and `lag` values",
		Workaround: "Ignore them, or stop the consumers and run `XGROUP SETID` with the group's `last-delivered-id` and `ENTRIESREAD`.",
	},
	{
		ID: "bitfield-overflow", Versions: []replication.Version{redis70, redis88, valkey91}, Copies: everyCopy,
		Commands:   []string{"BITFIELD"},
		Trigger:    "`BITFIELD … OVERFLOW FAIL` that fails beyond the end of the string",
		Effect:     "the zero bytes that it added are missing, as is a key that it created",
		Workaround: "Create the string at its full length, with `SETRANGE` on the new key.",
	},
	{
		ID: "relative-ttl", Versions: []replication.Version{redis62}, Copies: []Copy{LateReplica, Replay},
		Commands: []string{"EXPIRE", "PEXPIRE", "SET", "SETEX", "PSETEX", "GETEX", "RESTORE"}, Needs: KeyTTLs,
		Trigger:    "a relative TTL, as in `EXPIRE` or `SET … EX`",
		Effect:     "the key expires later, by the replica's lag or, with `RESTORE`, by the time until the restart",
		Workaround: "Set an absolute time, with `PEXPIREAT` or `RESTORE … ABSTTL`.",
	},
}
