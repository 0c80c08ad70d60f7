package doctor

import (
	"gosentinel/internal/rules/diagnosis"
	"gosentinel/internal/rules/health"
	"gosentinel/internal/wire/reply"

	"strings"
	"time"
)

// Fields are names with values: lines of INFO, pairs of CONFIG GET, and what SENTINEL
// MASTER, REPLICAS and SENTINELS say.
type Fields = reply.Fields

// split is what reply.Join made it of; the port is "" if there is none.
func split(address string) (host, port string) {
	i := strings.LastIndexByte(address, ':')
	if i < 0 {
		return address, ""
	}
	return strings.Trim(address[:i], "[]"), address[i+1:]
}

// Facts are what was found out. What could not be found out is absent, and the checks
// that need it say so.
//
// Rule: O-6, O-70.
type Facts struct {
	Sentinels []Sentinel
	Instances []Instance
	Names     []Name        // host names among the addresses
	TLS       []Certificate // of the nodes that are reached by TLS
	File      *File         // nil: none was given
	Program   string        // the installed name of this program, for suggested commands
	Access    Access
	// BackupAges has the age of the newest scheduled backup on this host, for each group that has a schedule.
	BackupAges map[string]time.Duration
	// UnitProcesses are those of this host.
	UnitProcesses []UnitProcess
}

// Sentinel is what one Sentinel says, and what was seen of it.
type Sentinel struct {
	Address  string // host:port
	RunID    string
	Ours     bool
	Version  string // with the name of the program
	Refusal  string // why it could not be asked; "" = it was
	Code     string // first word of that, if it was an error reply
	Info     Fields
	Masters  []Master
	Mismatch string // the TLS mismatch behind Refusal, if any
	Open     bool   // it accepts commands from this host without a password
	// Exposed is an address on which it accepts other hosts' connections. It is "" if there
	// is none, or if BindUnknown.
	Exposed     string
	BindUnknown bool
	// Settings are the rows of SENTINEL SETTINGS by master ("" for global ones) and name.
	// SettingsRefusal is why a gosentinel did not provide them.
	Settings        map[string]map[string]Fields
	SettingsRefusal string
	Clock           Clock
	Scripts         []Fields // PENDING-SCRIPTS
	Proxies         []Fields // SENTINEL PROXY; only ours have any
	Standalone      []Fields // the standalone proxies in CLIENT LIST, with the field names of SENTINEL PROXY
	Clusters        []Cluster
	Problems        []Problem
	NotChecked      []string // why Clusters or Problems is incomplete
	BadScripts      []string // scripts of masters that are missing or not executable, seen from its host
}

// Cluster is a Redis Cluster that a Sentinel watches.
type Cluster struct {
	Name     string
	State    string   // unknown: no node has told anything of it
	Failover string   // cluster-failover
	Shards   []string // the names of its masters
	Fatal    []Loss   // of single hosts, which it would not survive
}

// Loss is the effect of losing one host, from SENTINEL CLUSTER. Verdict is its if-lost code: that of
// cluster.LossAsk, LossNobody or LossData.
type Loss struct{ Host, Verdict, Cause, Fix string }

// Master is what a Sentinel says of one master.
type Master struct {
	Name        string
	Called      string // what this Sentinel calls a shard, if that is another name
	Fields      Fields // SENTINEL MASTER
	Replicas    []Fields
	Sentinels   []Fields // the others
	Quorum      string   // what CKQUORUM says
	QuorumOK    bool
	Standings   []Standing        // nil: it explains nothing
	Loading     bool              // the master replies LOADING to this Sentinel
	TLSFailures map[string]string // why this Sentinel cannot connect, by address
	// ConnectionErrors are by address. Redis Sentinel reports none.
	ConnectionErrors map[string]ConnectionError
	NeverReplied     bool // the master has not replied to this Sentinel since monitoring began
	Supervised       bool // a supervisor has registered one of its servers
	// Diagnosis is nil for a healthy master, and on Redis Sentinel.
	Diagnosis *diagnosis.Diagnosis
	Sync      *Sync // nil: synchronous mode is off, or this Sentinel does not have it
}

// Standing is what a replica's prospects are.
type Standing struct {
	Replica string // host:port
	Fit     bool   // it could be promoted
	Because string // why not
}

// Instance is a master or replica that was asked itself.
type Instance struct {
	Address       string // as the Sentinels know it
	Master        string // the name under which they do
	Refusal       string // as of Sentinel
	Code          string
	Mismatch      string
	NeedsPassword bool // suggested commands must log in
	Info          Fields
	// Config is CONFIG GET. Of passwords it has digests, which tell equal ones; "" = none,
	// HiddenPassword = one that no setting has.
	Config Fields // nil: not permitted
	// User is the user that the Sentinel logs in as, Rights are its ACL permissions, and Barred says
	// why its login fails. All are unknown without the Sentinel's file.
	User, Barred string
	Rights       []Right
	// Untested says why the test of the permissions did not finish, or is "".
	Untested string
	Needs    []string // the ACL rules for all commands that Sentinel sends to it
	Clock    Clock
	// Rate is how many bytes of replication stream it makes in a second; negative = unknown.
	Rate     int64
	Commands Fields  // INFO commandstats
	Barrier  Barrier // gathered only in synchronous mode
	// Users and Accounts are ACL LIST, unless UsersDenied.
	Users       ServerUsers
	Accounts    map[string]Account
	UsersDenied bool
	Modules     []string
	Resources   *health.Resources
}

// RejectsLogin reports whether doctor had no password for it, or a wrong one.
func (i *Instance) RejectsLogin() bool { return i.Code == "NOAUTH" || i.Code == "WRONGPASS" }

// IsNode reports whether it is a node of a Redis Cluster.
func (i *Instance) IsNode() bool { return i.Info["cluster_enabled"] == "1" }

// HiddenPassword is that of a default user who was made by ACL SETUSER or a `user` line.
const HiddenPassword = "?"

// HelloRule is the ACL rule for the channel on which Sentinels discover each other.
const HelloRule = "&__sentinel__:hello"

// Right is what an instance answered when a command was queued and never carried out.
type Right struct {
	Command string // with its arguments, as it was sent
	Rule    string // of ACL SETUSER that permits it
	Known   string // the command's usual name
	Answer  string // QUEUED or an error
}

// Clock is a wall clock beside ours.
type Clock struct {
	Known bool
	Ahead time.Duration
	Error time.Duration // half of the time that the answer took
}

// Name is a host name and what it resolved to, several times.
type Name struct {
	Host    string
	Slowest time.Duration
	Failure string     // of the last look-up
	Answers [][]string // sorted addresses
}

// Certificate is what a TLS port shows.
type Certificate struct {
	Address string
	Expires time.Duration // from now
	Failure string        // it does not fit its name or authority
}

// File is sentinel.conf, and what is seen of it from its own host.
type File struct {
	Path         string
	DenyScripts  bool
	Unwritable   string                   // why the Sentinel cannot write it; "" = it can, as far as is seen
	RebootPeriod map[string]time.Duration // master-reboot-down-after-period, by master
}
