package proxyd

// OptionHelp describes one proxy option for help output.
type OptionHelp struct {
	Name        string // without the leading "--"
	Value       string // placeholder for the values, such as "<host:port>..."
	Default     string // for a standalone proxy; empty if the option is unset by default
	Description string // one line
}

// Options lists every option that Parse accepts, in the order for help output.
func Options() []OptionHelp {
	return []OptionHelp{
		{"listen", "<address>...", "", "accept clients on host:port, :port (all interfaces), port (loopback), unix:<path> or fd:<number>"},
		{"read-only-listen", "<address>...", "", "accept read-only clients and balance them across healthy replicas"},
		{"unixsocketperm", "<octal mode>", "the umask's mode plus 660", "permissions of Unix listeners"},
		{"master", "<name>", "", "name of the master, as monitored by the Sentinels"},
		{"sentinel", "<host:port>...", "", "Sentinels to query, also as redis:// or rediss:// URLs; the proxy discovers the others"},
		{"sentinel-user", "<user>", "", "ACL user for connections to Sentinels"},
		{"sentinel-pass", "<password>", "", "password for Sentinels; visible in ps if given on the command line"},
		{"sentinel-pass-file", "<path>", "", "read the password for Sentinels from this file"},
		{"master-user", "<user>", "", "same as cluster-user: the proxy's own login to Redis servers"},
		{"master-pass", "<password>", "", "same as cluster-pass"},
		{"master-pass-file", "<path>", "", "same as cluster-pass-file"},
		{"cluster", "<host:port>...", "", "cluster mode: seed nodes of a Redis Cluster, instead of master and sentinel"},
		{"cluster-shard", "<host:port>", "", "route only to the master of the shard that this node belongs to"},
		{"cluster-user", "<user>", "", "ACL user for the proxy's own queries to cluster nodes"},
		{"cluster-pass", "<password>", "", "password for the proxy's own queries to cluster nodes"},
		{"cluster-pass-file", "<path>", "", "read the password for cluster nodes from this file"},
		{"cluster-node-timeout", "<ms or duration>", "15000", "the cluster's setting, if cluster-user may not run CONFIG GET"},
		{"cross-slot-mset", "yes|no", "no", "split an MSET that spans slots into one write per key (not atomic)"},
		{"map", "<announced> <reachable>", "", "connect to the second host:port when the first is announced; repeatable"},
		{"hold", "<ms or duration>", "down-after + 1500, at most 10000", "how long a request waits for a writable master before it fails"},
		{"lease", "<ms or duration>", "down-after / 4, from 200 to 1000", "length of the write lease requested from each Sentinel"},
		{"drain", "<ms or duration>", "5000", "how long shutdown waits for pending replies"},
		{"max-clients", "<number>", "10000", "maximum number of client connections"},
		{"idle-timeout", "<ms or duration>", "0 (off)", "close a client that is idle for this long, unless it is blocked or subscribed"},
		{"refuse-when-isolated", "yes|no", "no", "refuse remote clients during a network partition, so that they use another proxy"},
		{"managed-by", "apply|helm|no", "no", "refuse CONFIG SET and ACL changes, because this tool configures the servers"},
		{"client-buffer-limit", "<size>", "256mb", "close a client whose buffered requests and replies exceed this size"},
		{"total-buffer-limit", "<size>", "1gb, at most half the cgroup's memory limit", "close the largest clients when all buffers together exceed this size"},
		{"threads", "<number>", "1", "number of threads that serve clients"},
		{"control", "unix:<path>", "", "control socket for STATUS, HOLD, RESUME and hot restart"},
		{"http", "<address>", "", "serve /metrics, /livez and /readyz over plain HTTP, without authentication"},
		{"tls-listen", "<address>...", "", "accept TLS clients; needs tls-cert-file and tls-key-file"},
		{"tls-read-only-listen", "<address>...", "", "accept read-only TLS clients; needs tls-cert-file and tls-key-file"},
		{"tls-cert-file", "<path>", "", "certificate that the proxy presents"},
		{"tls-key-file", "<path>", "", "private key for tls-cert-file"},
		{"tls-key-file-pass", "<password>", "", "passphrase for tls-key-file"},
		{"tls-key-file-pass-file", "<path>", "", "read the passphrase for tls-key-file from this file"},
		{"tls-alt-cert-file", "<path>", "", "second certificate, for clients that do not support the algorithm of the first"},
		{"tls-alt-key-file", "<path>", "", "private key for tls-alt-cert-file"},
		{"tls-alt-key-file-pass", "<password>", "", "passphrase for tls-alt-key-file"},
		{"tls-client-cert-file", "<path>", "tls-cert-file", "certificate for outgoing connections"},
		{"tls-client-key-file", "<path>", "tls-key-file", "private key for tls-client-cert-file"},
		{"tls-client-key-file-pass", "<password>", "", "passphrase for tls-client-key-file"},
		{"tls-client-key-file-pass-file", "<path>", "", "read the passphrase for tls-client-key-file from this file"},
		{"tls-ca-cert-file", "<path>", "", "file of trusted CA certificates; the system trust store is not used"},
		{"tls-ca-cert-dir", "<path>", "", "directory of trusted CA certificates"},
		{"tls-ca-cert-data", "<base64>", "", "further trusted CA certificates: the content of a PEM file"},
		{"tls-client-data", "<base64>", "", "certificate and key for outgoing connections: the content of a PEM file"},
		{"tls-auth-clients", "yes|no|optional", "yes", "require a certificate from TLS clients"},
		{"tls-master", "yes|no", "no", "use TLS for connections to Redis servers"},
		{"tls-sentinel", "yes|no", "no", "use TLS for connections to Sentinels"},
		{"tls-verify-hostnames", "yes|no|auto", "auto", "require that a certificate names the address of its server or Sentinel"},
		{"tls-expected-peer-name", "<names>", "", "require one of these DNS names instead, separated by spaces in one value"},
		{"verify-names", "<name>...", "", "require the address or one of these names or IP addresses"},
		{"tls-protocols", "<versions>", "TLSv1.2 TLSv1.3", "allowed TLS versions"},
		{"tls-ciphers", "<list>", "", "allowed ciphers for TLS 1.2, as in sentinel.conf"},
		{"tls-ciphersuites", "<list>", "", "validated but not applied: Go cannot restrict TLS 1.3 cipher suites"},
		{"tls-groups", "<list>", "", "allowed key exchange groups, as in sentinel.conf"},
	}
}
