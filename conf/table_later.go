package conf

// tableLater are the directives that came after 7.0, in Redis and in Valkey,
// and the one that 6.2 alone has. All are accepted, whatever version we claim,
// so that a file of any of them loads.
//
// Rule: C-85 and 4.7 of the configuration rules.
var tableLater = []directive{
	// Redis 7.2.
	text("cluster-announce-human-nodename").checked(nodeName),
	integer("cluster-ping-interval", 0, maxInt64, "0"),
	textDefault("locale-collate", ""),
	integer("set-max-listpack-entries", 0, maxInt64, "128"),
	integer("set-max-listpack-value", 0, maxInt64, "64"),
	// Redis 7.4.
	boolean("hide-user-data-from-log", "no"),
	integer("max-new-connections-per-cycle", 1, 1000, "10"),
	integer("max-new-tls-connections-per-cycle", 1, 1000, "1"),
	// Redis 6.2.
	boolean("gopher-enabled", "no"),
	// Valkey 8.
	textDefault("availability-zone", ""),
	text("cluster-announce-client-ipv4"),
	text("cluster-announce-client-ipv6"),
	integer("cluster-blacklist-ttl", 0, maxInt64, "60"),
	// Valkey takes yes or no; Redis 8 also takes a list of statistics.
	flags("cluster-slot-stats-enabled", "no", []enumWord{{"no", 0}, {"yes", 1}, {"cpu", 2}, {"net", 4}, {"mem", 8}}),
	textDefault("debug-context", ""),
	boolean("dual-channel-replication-enabled", "no"),
	boolean("enable-debug-assert", "no"),
	integer("events-per-io-thread", 0, maxInt32, "2"),
	boolean("extended-redis-compatibility", "no"),
	enum("log-format", "legacy", "legacy", "logfmt", "json"),
	enum("log-timestamp-format", "legacy", "legacy", "iso8601", "milliseconds"),
	integer("prefetch-batch-max-size", 0, 128, "16"),
	text("unixsocketgroup"),
	// Redis 8 and Valkey 9.
	enum("tls-auth-clients-user", "off", "CN", "URI", "off"),
	// Redis 8.
	integer("aof-load-corrupt-tail-max-size", 0, maxInt64, "0"),
	integer("array-slice-size", 256, 65536, "4096"),
	integer("array-sparse-kmax", 0, 256, "10"),
	integer("array-sparse-kmin", 0, 256, "5"),
	integer("cluster-compatibility-sample-ratio", 0, 100, "0"),
	memory("cluster-slot-migration-handoff-max-lag-bytes", 0, maxInt64, "1mb"),
	integer("cluster-slot-migration-write-pause-timeout", 0, maxInt64, "10000"),
	boolean("key-memory-histograms", "no"),
	integer("lookahead", 1, maxInt32, "16"),
	memory("replica-full-sync-buffer-limit", 0, maxInt64, "0"),
	integer("slowlog-entry-max-argc", 2, maxInt32, "32"),
	integer("slowlog-entry-max-string-len", 1, maxInt64, "128"),
	integer("stream-idmp-duration", 1, 86400, "100"),
	integer("stream-idmp-maxsize", 1, 10000, "100"),
	boolean("vset-force-single-threaded-execution", "no"),
	// Valkey 9.
	integer("active-defrag-cycle-us", 0, 100000, "500"),
	integer("cluster-announce-client-port", 0, 65535, "0"),
	integer("cluster-announce-client-tls-port", 0, 65535, "0"),
	enum("cluster-config-save-behavior", "sync", "sync", "best-effort"),
	integer("cluster-databases", 1, maxInt32, "1"),
	integer("cluster-manual-failover-timeout", 1, maxInt32, "5000"),
	integer("cluster-slot-migration-log-max-len", 0, maxInt64, "1000"),
	integer("commandlog-large-reply-max-len", 0, maxInt64, "128"),
	integer("commandlog-large-request-max-len", 0, maxInt64, "128"),
	integer("commandlog-reply-larger-than", -1, maxInt64, "1048576"),
	integer("commandlog-request-larger-than", -1, maxInt64, "1048576"),
	text("hash-seed"),
	boolean("import-mode", "no"),
	boolean("mptcp", "no"),
	enum("rdb-version-check", "strict", "strict", "relaxed"),
	{name: "rdma-bind", kind: kindBind},
	integer("rdma-completion-vector", -1, 1024, "-1"),
	integer("rdma-port", 0, 65535, "0"),
	integer("rdma-rx-size", 65536, 16777216, "1048576"),
	boolean("repl-mptcp", "no"),
	memory("slot-migration-max-failover-repl-bytes", -1, maxInt64, "0"),
	integer("tls-auto-reload-interval", 0, maxInt32, "0"),
	// Valkey 9.2.
	text("tls-alt-cert-file"),
	text("tls-alt-key-file"),
	text("tls-alt-key-file-pass"),
	// Redis 8.12 and Valkey 9.2.
	text("tls-groups"),
}
