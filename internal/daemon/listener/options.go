package listener

import (
	"crypto/x509"
	"log/slog"
	"time"

	"gosentinel/internal/rules/external"
	"gosentinel/internal/wire/acl"
	"gosentinel/internal/wire/command"
	"gosentinel/internal/wire/resp"
)

// Request is one command for the loop: name, arity, permissions, PAUSE and
// subscribed mode are checked. Its answer is Server.Respond with the same ID.
type Request struct {
	ID      uint64           // never 0
	Conn    uint64           // of the connection; never used again
	Peer    bool             // what Sentinels ask and tell each other, and a failover waits for
	MayVote bool             // a PUBLISH whose user may also request votes (G-93)
	Client  string           // the name that the connection gave itself
	Addr    string           // of the client, as in CLIENT LIST
	Command *command.Command // of Table; never an alias
	Args    [][]byte         // as the client wrote them; they do not change until answered
}

// Backend is the daemon's loop.
type Backend interface {
	// Submit queues requests of one connection, in order; earlier ones may be
	// unanswered. It must not block for long, and not keep the slice batch
	// (the Args may be kept). False says that the loop has ended: nothing was
	// queued and the connection is closed.
	//
	// Requests are SENTINEL (but HELP), ROLE, PUBLISH, and INFO when its
	// sentinel section is wanted: that is answered with a Bulk that holds this
	// section only, from `# Sentinel` on. A connection that is subscribed
	// sends one at a time. Events that a request causes are to be published
	// before its Respond, and reach the connection after its reply.
	Submit(batch []Request) bool
	// Look answers a request at once, on the caller's goroutine, if that changes
	// nothing: it appends the reply, in a protocol version (2 or 3), to dst.
	// False says that the request has to be submitted, and dst is as it was. It
	// must not block. cmd and args are those of a Request for which CanLook.
	Look(dst []byte, cmd *command.Command, args [][]byte, proto int) ([]byte, bool)
	// CanLook tells whether Look may answer a command. New asks it once for each.
	CanLook(cmd *command.Command) bool
}

// OutputLimit bounds what waits to be sent to a client; 0 means no limit.
//
// Rule: K-8.3.
type OutputLimit struct {
	Hard, Soft int64         // bytes
	SoftFor    time.Duration // how long Soft may be exceeded
}

// Options configure a Server. Backend, Table and Users must be set.
type Options struct {
	Backend Backend
	Table   *command.Table // with all renames; no longer changed
	// Users belongs to the Server from here on, which guards it.
	Users *acl.Users
	// Log takes the log lines; nil discards them.
	Log *slog.Logger
	// History answers SENTINEL HISTORY from the memory of the process. It must not block;
	// any goroutine calls it.
	History func(args [][]byte) resp.Value
	// Proxy answers SENTINEL PROXY. It may take a while; any goroutine calls it.
	Proxy func(args [][]byte) resp.Value
	// Settings answers SENTINEL SETTINGS. It may wait for the loop; any goroutine calls it.
	Settings func(args [][]byte) resp.Value
	// Reloader answers SENTINEL RELOAD.
	Reloader Reloader
	// SaveUsers makes ACL SETUSER and ACL DELUSER save the state before they reply.
	SaveUsers bool
	// Shutdown is called, once, for SHUTDOWN. It must not wait for the Server.
	Shutdown func()
	// RejectedHello gets the address and the untrusted SETNAME of a HELLO with a wrong password. It
	// may be nil. Any goroutine calls it, and it must not block.
	RejectedHello func(addr, clientName string)
	// CertificateUsers returns the user names in a verified client certificate, for tls-auth-clients-user.
	// nil disables login by certificate. Any goroutine calls it.
	CertificateUsers func(*x509.Certificate) []string
	// External translates addresses for the clients of ServeExternal.
	External external.Map
	// TranslatedUser is the user who gets those addresses on the main port too; "" = none.
	TranslatedUser string

	MaxClients       int           // 0: 10000
	FileLimit        func() int    // how many descriptors there may be, 0 for not known; nil: not known
	ProtectedMode    bool          // refuse strangers while `default` has no password
	Timeout          time.Duration // an idle client is closed after it; 0: never
	TCPKeepalive     time.Duration // 0: off
	QueryBufferLimit int64         // bytes of one client's unread input; 0: 1 GiB
	ProtoMaxBulkLen  int64         // bytes of one argument; 0: 512 MiB
	OutputNormal     OutputLimit
	OutputPubSub     OutputLimit
	MaxUnread        int64  // bytes of replies and messages that all clients have not read yet; 0: 256 MiB
	ACLFile          string // absolute path; "": none
	ACLLogMaxLen     int    // entries of ACL LOG; 0 keeps none

	Facts Facts
}

// Facts are what INFO and HELLO tell about the process.
//
// Rule: K-3, R-2.
type Facts struct {
	RedisVersion string // 7.2.4
	Version      string // gosentinel's own
	BuildID      string // hex
	RunID        string // 40 hex, of this process; not the Sentinel's id
	Supervised   string // no, upstart or systemd; "" means no
	Port         int    // `port`, or tls-port if that is 0
	ConfiguredHz int
	Executable   string
	ConfigFile   string   // absolute path
	Listeners    []string // texts behind `listener<i>:`, with their index: `0:name=tcp,bind=127.0.0.1,port=26379`

	Valkey *ValkeyFacts // nil unless the program stands in for Valkey's Sentinel
}
