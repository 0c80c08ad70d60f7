package sentinel

import (
	"time"

	"gosentinel/internal/wire/command"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/status"
)

// Stamp is the time of an input. The caller reads the clocks once per input.
type Stamp struct {
	Mono time.Duration // monotonic, from an arbitrary zero; all timeouts use it
	Wall int64         // Unix milliseconds; may jump, so no timeout uses it; also detects a suspended host (R-9, W-21)
	Zone int           // seconds east of UTC, for log text
}

type (
	// LinkID identifies one connection. It is never reused, and never 0.
	LinkID uint64
	// Tag identifies a Send, and is repeated in its Answer. 0 requests no Answer.
	Tag uint64
	// ReqID identifies a command received from a client or a peer.
	ReqID uint64
	// JobID identifies one run of a script.
	JobID uint64
	// Seq numbers the changes of durable state. A write covers all changes up to its Seq; 0 needs no write.
	Seq uint64
)

// Input is anything that can happen to a Sentinel. The unexported method seals the set to this package.
type Input interface{ isInput() }

type (
	// Tick reports that NextDeadline has passed.
	Tick struct{}
	// LinkUp reports that a dialled connection is established. Local is the IP of this Sentinel's end.
	LinkUp struct {
		Link  LinkID
		Local string
	}
	// LinkDown reports that a connection has ended or could not be established. It comes at most once per Dial, and is
	// the last input of that connection.
	LinkDown struct {
		Link    LinkID
		Refused bool // the host refused the connection: its port is closed
		Reason  string
		Ours    bool // a local error prevented the attempt, such as a lack of file descriptors
	}
	// Answer is the reply to the last command of a Send.
	Answer struct {
		Tag   Tag
		Value resp.Value
	}
	// Hello is a message on the hello channel of a Pub/Sub connection. A nil Payload confirms the subscription. Failed
	// means that SUBSCRIBE was rejected, and Payload is then the error text.
	Hello struct {
		Link    LinkID
		Payload []byte
		Failed  bool
	}
	// Request is a SENTINEL, ROLE, PUBLISH or INFO command that the listener has looked up and authorized.
	Request struct {
		ID ReqID
		// Client is the connection's name, or its host for SENTINEL LEASE with REFUSING.
		Client string
		// Command is the command that Args name, never an alias. Args[0] may be a renamed form of it (see Name).
		Command *command.Command
		Args    [][]byte
		// NotExecutable lists those ScriptPaths that access(2) does not allow this process to execute.
		NotExecutable []string
		// MayVote is set for a PUBLISH whose client may also run SENTINEL IS-MASTER-DOWN-BY-ADDR, as a peer does.
		MayVote bool
	}
	// Resolved is the result of Resolve: the IPs, best first, or the Reason for a failure.
	Resolved struct {
		Host   string
		IPs    []string
		Reason string
	}
	// Persisted is the result of Persist. A non-empty Reason means that the write failed. Seq 0 belongs to no Persist:
	// as the first input it reports that the file could not be written at startup, and later the result of each retry.
	Persisted struct {
		Seq    Seq
		Took   time.Duration
		Reason string
	}
	// ScriptUp reports that a script has started, or with PID 0 that it could not start.
	ScriptUp struct {
		Job JobID
		PID int
	}
	// ScriptDone reports that a script has ended: by Signal if that is not 0, and otherwise with exit status Code.
	ScriptDone struct {
		Job          JobID
		Code, Signal int
	}
	// Slept reports that the host was suspended since the last input, for real time that Mono does not count. It
	// precedes all inputs that have arrived since.
	Slept struct{ For time.Duration }
	// Stopping reports that the process is about to exit. The caller should continue to deliver inputs briefly while
	// Reattaching reports true.
	Stopping struct{}
)

func (Tick) isInput()       {}
func (LinkUp) isInput()     {}
func (LinkDown) isInput()   {}
func (Answer) isInput()     {}
func (Hello) isInput()      {}
func (Request) isInput()    {}
func (Resolved) isInput()   {}
func (Persisted) isInput()  {}
func (ScriptUp) isInput()   {}
func (ScriptDone) isInput() {}
func (Slept) isInput()      {}
func (Stopping) isInput()   {}

// Action is anything that the core can request from its caller. The unexported method seals the set to this package.
type Action interface{ isAction() }

type (
	// Persist reports unsaved changes up to Seq. The caller fetches the state with Durable when no other write is in
	// progress.
	Persist struct{ Seq Seq }
	// Dial opens a connection. Commands may be sent immediately, and are queued until it is established.
	Dial struct {
		Link     LinkID
		Addr     replication.Addr
		Timeout  time.Duration // the attempt then ends with LinkDown
		PubSub   bool          // for SUBSCRIBE: whatever arrives becomes a Hello input
		Mute     bool          // replies are discarded, so it may carry commands that have none
		Abortive bool          // undelivered data is discarded at Hangup or when the process exits
		NoTLS    bool          // LinkUp follows the TCP handshake, which the kernel completes even for a busy server
	}
	// Hangup closes a connection, which then produces no more inputs. Commands already sent are delivered first, unless
	// the connection is abortive. While a disk write is stalled, commands that wait for it are dropped instead (see
	// package outbox).
	Hangup struct{ Link LinkID }
	// Send pipelines commands on a connection exactly as given: renames, MULTI and EXEC are already in Cmds. It is
	// emitted as a pointer. Only the last reply becomes an Answer, and none does with Tag 0. All PINGs of a connection
	// reuse one Send and one Tag.
	Send struct {
		Link   LinkID
		Tag    Tag
		Cmds   [][]string
		Secret bool // the last argument of each command is a password, which no log or trace may show
	}
	// Respond replies to a Request. If the write that it waits for fails, a non-zero IfNotSaved is sent instead.
	Respond struct {
		ID                ReqID
		Value, IfNotSaved resp.Value
	}
	// Emit logs an event and, unless the event is log-only, publishes it.
	Emit struct{ Event event.Event }
	// Tell publishes a message to the subscribers of exactly this channel.
	Tell struct{ Channel, Payload string }
	// KeepReport stores the report of an outage or a master change. It replaces an earlier one with the same ID.
	KeepReport struct{ Report *status.Report }
	// Show sets the address that the View returns for a master, or with Gone removes the master from it.
	Show struct {
		Master string
		Host   string
		Port   int
		Gone   bool
	}
	// DiskSick reports whether a disk write is stalled. While Silent is set too, all requests of clients and peers
	// wait, including PING and queries of the View.
	DiskSick struct{ On, Silent bool }
	// SetLogLevel carries out SENTINEL CONFIG SET loglevel.
	SetLogLevel struct{ Level string }
	// RunScript starts a script: Argv[0] is its path.
	RunScript struct {
		Job  JobID
		Argv []string
	}
	// KillJob sends SIGKILL to a script.
	KillJob struct{ Job JobID }
	// Resolve starts a background lookup of a host name.
	Resolve struct{ Host string }
	// Exit ends the process immediately (SENTINEL SIMULATE-FAILURE).
	Exit struct{ Code int }
)

func (Persist) isAction()     {}
func (Dial) isAction()        {}
func (Hangup) isAction()      {}
func (*Send) isAction()       {}
func (Respond) isAction()     {}
func (Emit) isAction()        {}
func (Tell) isAction()        {}
func (KeepReport) isAction()  {}
func (Show) isAction()        {}
func (DiskSick) isAction()    {}
func (SetLogLevel) isAction() {}
func (RunScript) isAction()   {}
func (KillJob) isAction()     {}
func (Resolve) isAction()     {}
func (Exit) isAction()        {}

// Effect is an Action that must wait until the changes up to After are on disk.
type Effect struct {
	After  Seq
	Action Action
}
