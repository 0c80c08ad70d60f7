package conf

import (
	"slices"
	"strings"

	"gosentinel/internal/wire/acl"
)

// Original is a program that sentinel.conf may go back to.
type Original uint8

// The originals, as bits, so that a set of them is an Original too.
const (
	Redis62 Original = 1 << iota
	Redis70
	Redis72
	Valkey8
	Valkey9
	Redis8
	Valkey92
)

const (
	// Redis 8 is not in oldRedis: it starts with any unknown directive that has a value.
	oldRedis  = Redis62 | Redis70 | Redis72
	anyRedis  = oldRedis | Redis8
	oldValkey = Valkey8 | Valkey9
	anyValkey = oldValkey | Valkey92
)

var originals = []struct {
	name, title string
	is          Original
}{{"redis-6.2", "Redis 6.2", Redis62}, {"redis-7.0", "Redis 7.0", Redis70}, {"redis-7.2", "Redis 7.2", Redis72},
	{"redis-8", "Redis 8", Redis8}, {"valkey-8", "Valkey 8.0", Valkey8}, {"valkey-9", "Valkey 9.1", Valkey9}, {"valkey-9.2", "Valkey 9.2", Valkey92}}

// OriginalNames are the names that FindOriginal takes.
func OriginalNames() (names []string) {
	for _, o := range originals {
		names = append(names, o.name)
	}
	return names
}

// FindOriginal gives an original by its name; false if there is none.
func FindOriginal(name string) (Original, bool) {
	for _, o := range originals {
		if o.name == name {
			return o.is, true
		}
	}
	return 0, false
}

// String is the name for people.
func (o Original) String() string {
	for _, known := range originals {
		if known.is == o {
			return known.title
		}
	}
	return "unknown server"
}

// unknownTo has, for each name in a file that not every original knows, those that do
// not. Names of general directives are as written, so aliases are there too.
//
// Rule: O-76; 4.7 and section 8 of the configuration rules.
var unknownTo = func() map[string]Original {
	m := map[string]Original{}
	for _, row := range unknownNames {
		for name := range strings.FieldsSeq(row.names) {
			m[name] = row.by
		}
	}
	return m
}()

var unknownNames = []struct {
	by    Original
	names string
}{
	{Redis62, `aof-disable-auto-gc aof-timestamp-enabled appenddirname bind-source-addr busy-reply-threshold
		cluster-allow-pubsubshard-when-down cluster-announce-hostname cluster-link-sendbuf-limit cluster-port
		cluster-preferred-endpoint-type enable-debug-command enable-module-command enable-protected-configs
		hash-max-listpack-entries hash-max-listpack-value latency-tracking latency-tracking-info-percentiles
		list-max-listpack-size maxmemory-clients propagation-error-behavior repl-diskless-sync-max-replicas
		replica-ignore-disk-write-errors shutdown-on-sigint shutdown-on-sigterm shutdown-timeout socket-mark-id
		zset-max-listpack-entries zset-max-listpack-value loading-process-events-interval-bytes watchdog-period
		sentinel-master-reboot-down-after-period`},
	{Redis62 | Redis70, `cluster-announce-human-nodename cluster-ping-interval locale-collate set-max-listpack-entries
		set-max-listpack-value`},
	{oldRedis, `hide-user-data-from-log max-new-connections-per-cycle max-new-tls-connections-per-cycle server-cpulist
		bio-cpulist aof-rewrite-cpulist bgsave-cpulist primaryuser primaryauth dual-channel-replication-enabled
		extended-redis-compatibility cluster-slot-stats-enabled enable-debug-assert unixsocketgroup
		cluster-announce-client-ipv4 cluster-announce-client-ipv6 debug-context availability-zone events-per-io-thread
		prefetch-batch-max-size cluster-blacklist-ttl`},
	{anyRedis, "sentinel-primary-reboot-down-after-period"},
	{oldRedis | Valkey8, `log-format log-timestamp-format tls-auth-clients-user tls-auto-reload-interval active-defrag-cycle-us
		cluster-announce-client-port cluster-announce-client-tls-port cluster-config-save-behavior cluster-databases
		cluster-manual-failover-timeout cluster-slot-migration-log-max-len commandlog-execution-slower-than
		commandlog-slow-execution-max-len commandlog-large-reply-max-len commandlog-large-request-max-len
		commandlog-reply-larger-than commandlog-request-larger-than hash-seed import-mode mptcp rdb-version-check rdma-bind
		rdma-completion-vector rdma-port rdma-rx-size repl-mptcp slot-migration-max-failover-repl-bytes`},
	{oldRedis | anyValkey, `aof-load-corrupt-tail-max-size array-slice-size array-sparse-kmax array-sparse-kmin
		cluster-compatibility-sample-ratio cluster-slot-migration-handoff-max-lag-bytes cluster-slot-migration-write-pause-timeout
		key-memory-histograms lookahead replica-full-sync-buffer-limit slowlog-entry-max-argc slowlog-entry-max-string-len
		stream-idmp-duration stream-idmp-maxsize vset-force-single-threaded-execution`},
	{oldRedis | anyValkey, `backup-sealed-ttl backupdirname bitmap-default-roaring cluster-bus-port-protected-mode
		hash-max-template-entries hash-min-template-entries hash-rdb-load-max-template-entries hash-rdb-load-min-template-entries
		hash-rdb-load-template-disassembly-threshold io-threads-client-types off-cpu-tracking preload-file stream-stats`},
	{oldRedis | oldValkey, `role cluster-replica-priority forkless-infrastructure-enabled forkless-policy hotkeys-sampling-percentage
		hotkeys-top-k hotkeys-window-seconds maxclients-reserved maxmemory-scripts priority-preemptive-poll-interval-us
		priority-subnets repl-compression repl-throttling-enabled`},
	{oldRedis | oldValkey, "tls-groups tls-alt-cert-file tls-alt-key-file tls-alt-key-file-pass"},
	{oldRedis | anyValkey, "tls-expected-peer-name sentinel-tls-verify-hostnames"},
	{Redis70 | Redis72 | anyValkey, "gopher-enabled"},
	{anyRedis | anyValkey, "sentinel-state-config-file"},
}

// unknownWords is the same for values of enums: `<directive> <word>`.
var unknownWords = map[string]Original{
	"loglevel nothing":                     Redis62 | Redis70,
	"repl-diskless-load flush-before-load": anyRedis,
	"repl-diskless-load flushdb":           oldRedis | anyValkey,
	"maxmemory-policy volatile-lrm":        oldRedis | anyValkey,
	"maxmemory-policy allkeys-lrm":         oldRedis | anyValkey,
	"cluster-slot-stats-enabled cpu":       anyValkey,
	"cluster-slot-stats-enabled net":       anyValkey,
	"cluster-slot-stats-enabled mem":       anyValkey,
	"shutdown-on-sigint safe":              anyRedis | Valkey8,
	"shutdown-on-sigint failover":          anyRedis | Valkey8,
	"shutdown-on-sigterm safe":             anyRedis | Valkey8,
	"shutdown-on-sigterm failover":         anyRedis | Valkey8,
	"rdbcompression lzf":                   anyRedis | oldValkey,
	"rdbcompression lz4":                   anyRedis | oldValkey,
	"rdbcompression zstd":                  anyRedis | oldValkey,
	"cluster-replica-no-failover if-empty": anyRedis | oldValkey,
	"cluster-slave-no-failover if-empty":   anyRedis | oldValkey,
	"tls-auth-clients-user uri":            Redis8,
}

// For adds, as errors, what keeps an original from starting with this file: before the way back.
//
// Rule: O-76.
func (r *Report) For(o Original) {
	v := &reviewer{Report: r, state: &r.Config.State}
	for _, name := range r.decoded {
		v.unloadable(place{file: name, n: 1}, aim{}, "save the file as UTF-8 without a BOM", "%s does not support a byte order mark", o)
	}
	for _, p := range r.lines {
		words, ok := splitWords(p.text())
		if !ok || len(words) == 0 || strings.HasPrefix(words[0], "#") {
			continue
		}
		name := lower(words[0])
		switch {
		case name == "sentinel" && len(words) > 1 && unknownTo["sentinel-"+lower(words[1])]&o != 0:
			v.unloadable(p, word(wordSub), back[lower(words[1])], "%s does not support 'sentinel %s'", o, words[1])
		case name != "sentinel" && unknownTo[name]&o != 0, o != Redis8 && isKeptUnknown(name, len(words)-1):
			v.unloadable(p, word(0), "remove this line", "%s does not support '%s'", o, words[0])
		case name == "user", name == "role":
			v.userRules(p, words, o)
		default:
			for i := 1; i < len(words); i++ {
				if unknownWords[name+" "+lower(words[i])]&o != 0 {
					v.unloadable(p, word(i), "use another value", "%s does not support '%s' as a value of %s", o, words[i], words[0])
				}
			}
		}
	}
	for _, p := range r.aclLines {
		if strings.HasPrefix(p.text(), "role ") && o != Valkey92 {
			v.unloadable(p, word(0), "move the role's rules into its users", "%s does not support roles", o)
		} else if !strings.HasPrefix(p.text(), "#") {
			v.userRules(p, strings.Fields(p.text()), o)
		} else if o != Redis8 {
			v.unloadable(p, aim{}, "remove this line", "%s does not support comments in an ACL file", o)
		}
	}
	for i := range r.Problems {
		switch p := &r.Problems[i]; {
		case p.Code == codeTwice:
			p.Severity, p.Hint = IsError, "keep one of these lines; Redis Sentinel rejects duplicates"
		case p.Code == codeUserTwice && o != Redis62:
			p.Severity, p.Hint = IsError, o.String()+" rejects duplicate users; keep one declaration"
		}
	}
}

func (r *reviewer) userRules(p place, words []string, o Original) {
	for i := 2; i < len(words); i++ {
		if ruleUnknownTo(words[i])&o != 0 {
			r.unloadable(p, word(i), "change the user's rules", "%s does not support the ACL rule '%s'", o, words[i])
		}
	}
}

// ruleUnknownTo returns the servers that reject a word of a `user` line.
//
// Rule: O-76, C-132.
func ruleUnknownTo(rule string) (by Original) {
	if strings.HasPrefix(rule, "(") {
		by, rule = Redis62, rule[1:]
	}
	rule = lower(strings.TrimSuffix(rule, ")"))
	switch {
	case rule == "alldbs" || rule == "resetdbs" || strings.HasPrefix(rule, "db="):
		return by | anyRedis | Valkey8
	case rule == "resetroles" || acl.RolesOf(rule) != nil || rule == "+@pathhash" || rule == "-@pathhash":
		return by | anyRedis | oldValkey
	case rule == "clearselectors" || strings.HasPrefix(rule, "%"):
		return by | Redis62
	case rule == "+@array" || rule == "-@array":
		return by | oldRedis | anyValkey
	case !strings.Contains(rule, "|") || rule[0] != '+' && rule[0] != '-':
		return by
	case rule[0] == '-':
		by |= Redis62
	}
	// Redis 6.2 does not check the name of an allowed subcommand. Later servers do.
	switch parent, sub, _ := strings.Cut(rule[1:], "|"); {
	case parent == "client" && sub == "setinfo":
		by |= Redis70
	case parent == "acl" && slices.Contains(strings.Fields("delrole digest getrole roles setrole"), sub):
		by |= (anyRedis | oldValkey) &^ Redis62
	case parent == "sentinel" && slices.Contains(valkeySubcommands, sub):
		by |= anyRedis &^ Redis62
	case parent == "sentinel" && !slices.Contains(sentinelSubcommands, sub), acl.IsUnknownSubcommand(rule[1:]):
		by |= (anyRedis | anyValkey) &^ Redis62
	}
	return by
}

// The subcommands of SENTINEL that all servers have, and those that only Valkey has.
var (
	sentinelSubcommands = strings.Fields(`ckquorum config debug failover flushconfig get-master-addr-by-name help info-cache
		is-master-down-by-addr master masters monitor myid pending-scripts remove replicas reset sentinels set simulate-failure slaves`)
	valkeySubcommands = strings.Fields("get-primary-addr-by-name is-primary-down-by-addr primaries primary")
)

// back says what takes the place of a line on the way back.
var back = map[string]string{
	verifyHostnames:                    "remove this line",
	"state-config-file":                "replace this file with the output of `gosentinel merge-config`",
	"primary-reboot-down-after-period": "rename it to master-reboot-down-after-period, or remove it for Redis 6.2",
	"master-reboot-down-after-period":  "remove this line; Redis 6.2 does not have this setting",
}

func (r *reviewer) unloadable(at place, about aim, hint, format string, args ...any) {
	r.warn(at, about, "original", hint, format, args...)
	r.Problems[len(r.Problems)-1].Severity = IsError
}
