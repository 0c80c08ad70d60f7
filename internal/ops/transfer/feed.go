package transfer

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/data/datafile"
	"gosentinel/internal/data/standin"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
)

// The temporary server receives commands as a replica, which applies them without regard to its own
// clock. While Redis 8.8 loads an append-only file, it judges the expiry times of hash fields by the
// present time, and crashes on VADD with CAS.
//
// Rule: M-41.

const (
	// commandsName is the spool's name during a feed. Under spoolName, the server would load it at its start.
	commandsName = "commands"
	// emptySnapshot precedes commands that have none. Every server reads this version, and a checksum of 0.
	emptySnapshot = "REDIS0009\xff\x00\x00\x00\x00\x00\x00\x00\x00"
)

// feed plays the master of the temporary server.
type feed struct {
	spool    *spool
	replay   datafile.Replay
	listener net.Listener
	config   []string // for the temporary server

	// hasUnknown says that the file has a command that the local server has not confirmed to know.
	hasUnknown atomic.Bool

	once sync.Once
	// end is the final replication offset, and 0 until all commands have been sent.
	end atomic.Int64
	// connected ends with the link.
	connected  context.Context
	disconnect context.CancelCauseFunc
}

func (s *spool) startFeed(ctx context.Context) (*feed, error) {
	err := os.Rename(s.path(spoolName), s.path(commandsName))
	if err != nil {
		return nil, err
	}
	// Valkey applies HPERSIST correctly, and Redis has it from 7.4 on.
	repairPersist := s.local.info["valkey_version"] == "" && s.local.info["expired_subkeys"] != ""
	f := &feed{spool: s}
	f.replay = datafile.Replay{Rename: s.local.standardNames(ctx, &f.hasUnknown), RepairPersist: repairPersist}
	password := rand.Text()
	f.connected, f.disconnect = context.WithCancelCause(ctx)
	f.listener, err = standin.Master{Password: password, Sync: f.serve}.Listen()
	if err != nil {
		f.disconnect(nil)
		return nil, err
	}
	host, port, _ := net.SplitHostPort(f.listener.Addr().String())
	// The link has no heartbeats, and one command can take long.
	f.config = []string{"replicaof " + host + " " + port, "masterauth " + password, "repl-diskless-load on-empty-db", "repl-timeout 86400"}
	return f, nil
}

func (f *feed) close() {
	f.disconnect(nil)
	f.listener.Close()
}

// serve sends the data once. A server that cannot load it disconnects, and would retry forever.
func (f *feed) serve(conn net.Conn, _ string) {
	defer conn.Close()
	f.once.Do(func() {
		context.AfterFunc(f.connected, func() { conn.Close() })
		go func() {
			_, err := io.Copy(io.Discard, conn) // acknowledgements
			f.disconnect(cmp.Or(err, io.EOF))
		}()
		err := f.send(conn)
		if err != nil {
			f.disconnect(err)
		}
		<-f.connected.Done()
	})
}

func (f *feed) send(conn net.Conn) error {
	s := f.spool
	snapshot := io.NewSectionReader(s.file, 0, s.commandsAt)
	if s.commandsAt == 0 {
		snapshot = io.NewSectionReader(strings.NewReader(emptySnapshot), 0, int64(len(emptySnapshot)))
	}
	err := sendSnapshot(conn, s.replID, snapshot)
	if err != nil {
		return err
	}
	size, err := f.replay.Write(conn, io.NewSectionReader(s.file, s.commandsAt, s.size-s.commandsAt))
	if err != nil {
		return err
	}
	// The offset must advance even if there are no commands.
	n, err := conn.Write(resp.AppendCommand(nil, "PING"))
	f.end.Store(size + int64(n))
	return err
}

// rejection matches the log line about a replicated command that has failed.
var rejection = regexp.MustCompile(`sending an error to its \w+: '(.{1,200})`)

// await promotes the temporary server once it has applied every command.
func (f *feed) await(t *temporaryServer) error {
	offset, advancedAt := int64(-1), time.Now()
	for {
		err := sleep(t.running, poll)
		if err != nil {
			return err
		}
		end, lost := f.end.Load(), context.Cause(f.connected)
		err = t.refresh(t.running)
		// A server that is loading or executing a long command may not reply.
		if err != nil || t.info["loading"] == "1" || t.info.Number("slave_repl_offset") != offset {
			offset, advancedAt = t.info.Number("slave_repl_offset"), time.Now()
		}
		rejected, failed := f.rejections(t)
		switch {
		case rejected > 0:
			return f.explainRejection(t, rejected)
		case end > 0 && t.isLinked() && offset >= end:
			f.reportFailures(failed)
			return errors.Join(t.follow(t.running, ""), t.refresh(t.running))
		case lost != nil && err == nil:
			return errors.New("the temporary server cannot load the file: " + t.log.Cause(lost))
		case time.Since(advancedAt) > stallLimit:
			return fmt.Errorf("the temporary server has stopped after %d bytes of commands; the file may have a blocking command", offset)
		}
		f.spool.progress("the temporary server has applied " + Megabytes(offset) + " of commands")
	}
}

// rejections separates the commands that the server could not execute from the module commands that
// have returned an error. A module may log a command that has failed, and a server that loads the file continues too.
func (f *feed) rejections(t *temporaryServer) (rejected int64, failed replication.ModuleFailures) {
	if t.rejectedCommands() == 0 {
		return 0, nil
	}
	counts, err := t.failures(t.running)
	if err != nil {
		return t.rejectedCommands(), nil
	}
	if f.hasUnknown.Load() {
		counts.extra = 0 // they need not be further errors in a module's reply
	}
	return counts.rejected - replication.ErrorsOfCalls(counts.failed.Total(), counts.extra), counts.failed
}

func (f *feed) reportFailures(failed replication.ModuleFailures) {
	if len(failed) == 0 {
		return
	}
	f.spool.notice(fmt.Sprintf("Warning: %s of the append-only file failed (%s). Modules also log commands that have failed for their clients. "+
		"If the file is from a server with other module versions or settings, writes may be missing.",
		plural.Count(int(failed.Total()), "module command"), strings.Join(slices.Sorted(maps.Keys(failed)), ", ")))
}

func (f *feed) explainRejection(t *temporaryServer, rejected int64) error {
	first := "it has logged no reason"
	// The log arrives through a pipe, and so may lag behind the reply.
	for deadline := time.Now().Add(time.Second); time.Now().Before(deadline) && sleep(t.running, poll) == nil; {
		match := rejection.FindStringSubmatch(t.log.String())
		if match != nil {
			first, _, _ = strings.Cut(match[1], "' after processing")
			break
		}
	}
	return fmt.Errorf("the server rejects %s of the append-only file (%s). The file may need more than its %s databases, a later version, or another rename-command",
		plural.Count(int(rejected), "command"), first, f.spool.local.config["databases"])
}

// standardNames returns a function that undoes the server's rename-command lines. Its append-only files
// have the names that the clients have used. It sets hasUnknown unless the server knows every name.
func (s *server) standardNames(ctx context.Context, hasUnknown *atomic.Bool) func(name []byte) string {
	// A server with modules has about 600 commands, and clients spell each in a few ways.
	const maxNames, maxNameBytes = 4096, 1024
	known := map[string]string{}
	return func(name []byte) string {
		standard, isKnown := known[string(name)]
		if isKnown {
			return standard
		}
		if len(known) >= maxNames || len(name) > maxNameBytes {
			hasUnknown.Store(true)
			return ""
		}
		answer, _ := s.ask(ctx, "COMMAND", "INFO", string(name)) // without a reply, the name stays
		if entries, _ := answer.([]any); len(entries) == 1 {
			if entry, _ := entries[0].([]any); len(entry) > 0 {
				standard, _ = entry[0].(string)
			}
		}
		if standard == "" {
			hasUnknown.Store(true)
		}
		if strings.EqualFold(standard, string(name)) {
			standard = ""
		}
		known[string(name)] = standard
		return standard
	}
}
