package catalog

import (
	"slices"
	"strings"
)

// Flags are the properties of a command that decide how the proxy forwards it.
type Flags uint16

const (
	// ReadOnly marks a command that is safe to execute again and needs no lease.
	ReadOnly Flags = 1 << iota
	// MayReplicate marks a read-only command that CLIENT PAUSE WRITE nevertheless blocks.
	MayReplicate
	// Blocking marks a command that may wait for another client. WAIT and WAITAOF do not have it.
	Blocking
	// Admin marks a command that manages one server.
	Admin
	// NoMulti marks a command that is not allowed in a transaction.
	NoMulti
	// Module marks a module's command.
	Module
	// Container marks a command that has subcommands.
	Container
	// Script marks the EVAL and FCALL families.
	Script
	// Keyless marks a command that never has keys.
	Keyless
	// UnknownKeys marks a command whose keys only a server can locate.
	UnknownKeys
	// ConnectionState marks a command that may leave state on its connection which the proxy does
	// not track.
	ConnectionState
	// Write marks a command that changes data, which a replica refuses.
	Write
	// NoData marks a command that neither shows nor changes replicated state, such as PING.
	NoData
	// Fast marks a command that takes constant or logarithmic time for each argument.
	Fast
	// Newer marks a server's own command that the built-in table lacks. COMMAND does not show whether
	// it keeps state on its connection.
	Newer
)

var (
	// harmless commands change no data, although servers do not flag them as read-only. The KILL
	// subcommands are here because a busy server cannot renew its lease.
	harmless = strings.Fields(`ping echo time info role lastsave lolwut unwatch config|get config|info module|list
		command command|count command|docs command|getkeys command|getkeysandflags command|info command|list
		pubsub|channels pubsub|numpat pubsub|numsub pubsub|shardchannels pubsub|shardnumsub
		acl|whoami acl|cat acl|genpass acl|dryrun acl|getuser acl|list acl|users acl|getrole acl|roles acl|digest
		bless|get bless|scan backup|list backup|status
		script|exists script|show script|kill function|kill function|stats function|list function|dump
		memory|doctor memory|malloc-stats memory|stats slowlog|get slowlog|len commandlog|get commandlog|len hotkeys|get
		latency|doctor latency|graph latency|histogram latency|history latency|latest
		client|id client|getname client|info client|list client|getredir client|trackinginfo
		cluster|count-failure-reports cluster|countkeysinslot cluster|getkeysinslot cluster|getslotmigrations
		cluster|info cluster|keyslot cluster|links cluster|myid cluster|myshardid cluster|nodes cluster|replicas
		cluster|shards cluster|slaves cluster|slot-stats cluster|slots`)

	// replicatedState are the harmless commands that show functions, scripts, keys or their number.
	replicatedState = strings.Fields(`function|list function|dump script|exists script|show memory|stats
		cluster|countkeysinslot cluster|getkeysinslot bless|get bless|scan`)

	// serverLocal commands change only the server that executes them. In synchronous mode their replies
	// must not wait for a barrier, which these commands can block or repair.
	serverLocal = strings.Fields(`client|pause client|unpause client|kill config|set config|rewrite config|resetstat
		acl|setuser acl|deluser acl|setrole acl|delrole acl|load acl|save`)

	// tracked are the other @connection commands whose effect the proxy reproduces, or that have
	// none on their own connection. Any further command of that category is assumed to leave state.
	tracked = strings.Fields(`asking auth hello quit readonly readwrite reset select wait waitaof
		client|caching client|capa client|import-source client|kill client|no-evict client|no-touch client|pause
		client|reply client|setinfo client|setname client|tracking client|unblock client|unpause`)

	// unreported are the flags that COMMAND does not show.
	unreported = map[string]Flags{
		"eval": Script, "eval_ro": Script, "evalsha": Script, "evalsha_ro": Script, "fcall": Script, "fcall_ro": Script,
		"pfcount":           MayReplicate, // it caches its result in the key
		"trimslots":         Admin,
		"debug":             ConnectionState, // some subcommands change the calling client
		"cluster|syncslots": ConnectionState, // it turns the connection into a migration link
	}

	reportedFlags = []struct {
		name string
		flag Flags
	}{{"readonly", ReadOnly}, {"write", Write}, {"blocking", Blocking}, {"admin", Admin}, {"no_multi", NoMulti}, {"module", Module}, {"fast", Fast}}
)

// command derives what the proxy needs from what a server says.
func (d description) command() *Command {
	c := &Command{Name: d.name, Arity: d.arity, Flags: unreported[d.name]}
	for _, r := range reportedFlags {
		if d.has(r.name) {
			c.Flags |= r.flag
		}
	}
	safe := slices.Contains(harmless, d.name) || strings.HasSuffix(d.name, "|help") && !d.has("module") && !d.has("write")
	if safe {
		c.Flags |= ReadOnly
	}
	if safe && !slices.Contains(replicatedState, d.name) || slices.Contains(serverLocal, d.name) {
		c.Flags |= NoData
	}
	if c.Flags&ReadOnly != 0 && d.has("may_replicate") {
		c.Flags |= MayReplicate
	}
	if d.name == "wait" || d.name == "waitaof" {
		c.Flags &^= Blocking
	}
	if d.has("@connection") && !safe && !slices.Contains(tracked, d.name) {
		c.Flags |= ConnectionState
	}
	if d.newer && !safe {
		c.Flags |= Newer
	}
	switch special := specialKeys[d.name]; {
	case special != nil:
		c.keys = special
	case d.has("incomplete"), d.has("movablekeys") && (d.has("module") || d.legacy || len(d.keys) == 0):
		c.Flags |= UnknownKeys
	case len(d.keys) == 0:
		c.Flags |= Keyless
	default:
		c.keys = d.keys
	}
	return c
}
