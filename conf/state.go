package conf

import (
	"slices"
	"time"
)

// Secret is text that no log, dump or trace may show. Reveal gives the text.
// The zero Secret is the empty text.
type Secret struct{ text string }

// NewSecret wraps text.
func NewSecret(text string) Secret { return Secret{text} }

// Reveal returns the text itself; only for the wire and for sentinel.conf.
func (s Secret) Reveal() string { return s.text }

// String hides the text.
func (s Secret) String() string { return "***" }

// State is what the `sentinel` lines of sentinel.conf say, and those general
// settings that the core needs. The core is built from it and gives it back
// by Durable; a State handed on is never changed again, nor what it points to.
type State struct {
	// General settings that the protocol needs; never written from here.
	Port           int    // `port`; default 26379, 0 = no TCP listener
	TLSPort        int    // `tls-port`; 0 = none
	TLSReplication bool   // `tls-replication`
	RequirePass    Secret // `requirepass`: AUTH to peers when SentinelPass is unset
	LogLevel       string // as written; the core keeps it for SENTINEL CONFIG GET

	MyID                string // see ValidRunID; "" = none yet
	CurrentEpoch        uint64
	DenyScriptsReconfig bool // default yes
	ResolveHostnames    bool
	AnnounceHostnames   bool
	AnnounceIP          string // "" = unset
	AnnouncePort        int    // 0 = unset
	SentinelUser        string // "" = unset
	SentinelPass        Secret // "" = unset
	StateFile           string // `sentinel state-config-file`; "" = none
	Masters             []*Master

	// Main is what the main file says that a state file may have to take back;
	// nil without a state file.
	Main []MainMaster

	// Settings of our own (docs/development/architecture.md, the shell).
	StrictDurability bool   // #gosentinel strict-durability yes
	TraceFile        string // #gosentinel trace <file>; "" = none, relative to `dir`
	TraceSize        int64  // #gosentinel trace-size <bytes> of each of its two files; 0 = default
	// How it shows itself (docs/spec/operations.md, O-13).
	HTTP        []Door // nil = nowhere
	HTTPTLS     string // yes or no; "" = as the port for TLS
	HTTPMetrics string // masters, instances or process; "" = masters
	HTTPPprof   bool
	History     string        // yes, no or a file; "" = yes
	HistorySize int64         // bytes of each of its two files; 0 = default
	LogFormat   string        // text or json; "" = text
	Drain       time.Duration // between SIGTERM and the end
	// HelloSecrets sign hellos, the first of them, and verify them (G-90); HelloAuth is
	// AuthOff, the default, AuthWatch or AuthRequire.
	HelloSecrets []Secret
	HelloAuth    string
	Leases       bool   // #gosentinel leases: it has granted leases, so it casts no vote in its first second (P-25)
	Zones        []Pair // #gosentinel zone-of: where instances are, by address, network or name (G-87)

	// Unwatched are masters and clusters that lines of our own are about and that were
	// not watched when the file was read: it keeps these lines until they are.
	Unwatched []string

	Clusters []*Cluster // #gosentinel cluster: those that are watched

	SecretFiles SecretFiles // they override the inline passwords and are never written

	// ExternalPort serves discovery with translated addresses (K-2.29); 0 = none.
	ExternalPort int
	// ExternalAddresses maps an internal host:port, or host, to the external one. The keys are
	// in lower case, with IP addresses in their canonical form.
	ExternalAddresses map[string]string
	// TranslatedUser gets the external addresses on the main port too; "" = no user.
	TranslatedUser string

	// VerifyHostnames is `sentinel tls-verify-hostnames`: yes, no, or "" for auto.
	VerifyHostnames string
	// VerifyNames are the values of `#gosentinel verify-names`.
	VerifyNames []string
}

// AllMasters are the masters, and those that stand for the shards of clusters.
func (s *State) AllMasters() []*Master {
	all := slices.Clone(s.Masters)
	for _, c := range s.Clusters {
		all = append(all, c.Shards...)
	}
	return all
}

// Master is what the file holds of one monitored master.
type Master struct {
	Name           string
	Addr           Endpoint
	ConfigEpoch    uint64
	LeaderEpoch    uint64
	HasLeaderEpoch bool // false: no line; the core then starts at CurrentEpoch (E-21)
	Replicas       []Endpoint
	Sentinels      []Peer
	Nodes          []string // of a shard: the ids of its nodes, sorted
	// Members are the servers that the Sentinel has seen as one group. They are kept in a file of their own, which
	// outlasts a rewritten config file (D-19).
	Members []Endpoint
	Options // last, as recordings hold the fields by their place
}

// MainMaster is a master or a cluster of the main file with the names of the options
// that it sets there and that can be unset.
type MainMaster struct {
	Name      string
	Sets      []string
	IsCluster bool
}

// Endpoint is an address as the file spells it: an IP or a host name.
type Endpoint struct {
	Host string
	Port int // 0 = do not connect
}

// Rename says by what word a command goes out to the instances of a master.
type Rename struct{ Old, New string }

// Peer is a known-sentinel line.
type Peer struct {
	Addr  Endpoint
	RunID string
}

// Defaults of C-52 and behaviour.md section 2.
const (
	DefaultDownAfter       = 30 * time.Second
	DefaultFailoverTimeout = 180 * time.Second
	DefaultParallelSyncs   = 1
	DefaultPort            = 26379
)
