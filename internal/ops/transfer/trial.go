package transfer

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/data/trial"
	"gosentinel/internal/survey"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/syntax"
	"gosentinel/replication"
)

// Only a server can tell whether it can load a snapshot, so a restore first starts a temporary one
// with the program and the modules of the local server.
//
// Rule: M-41.

// memoryReserve is what the trial leaves to the running server. Loading allocates far less in one poll.
const memoryReserve = 48 << 20

// loadingSetting matches the settings that decide whether data loads, and how much memory it takes.
var loadingSetting = regexp.MustCompile(`^((hash|set|zset)-max-.*|(list|stream|array|hll)-.*|databases|proto-max-bulk-len|rdb-version-check)$`)

// commandsName is the spool's name while the temporary server loads it as an append-only file.
const commandsName = "appendonly.aof"

// trialConfig returns the temporary server's configuration.
func (l *localServer) trialConfig(ctx context.Context, port, password string, c contents) (string, error) {
	lines := []string{"bind 127.0.0.1", "port " + port, "requirepass " + password, `save ""`, "loglevel warning", "dbfilename " + spoolName}
	for _, name := range slices.Sorted(maps.Keys(l.config)) {
		isOfModule := strings.Contains(name, ".")
		if isOfModule || loadingSetting.MatchString(name) || name == "sanitize-dump-payload" || name == "rdbcompression" {
			lines = append(lines, name+" "+syntax.RedisWord(l.config[name]))
		}
	}
	if !c.hasChecksum {
		lines = append(lines, "sanitize-dump-payload yes") // nothing else would find a damaged value
	}
	if c.hasCommands {
		lines = append(lines, "appendonly yes", "appendfilename "+commandsName, "aof-load-truncated no", "auto-aof-rewrite-percentage 0")
		// The server executes whatever the file has. No server writes these commands to one.
		for _, command := range strings.Fields("acl config debug migrate replicaof slaveof") {
			lines = append(lines, "rename-command "+command+` ""`)
		}
	}
	modules, err := l.moduleLines(ctx)
	return strings.Join(append(lines, modules...), "\n") + "\n", err
}

func (l *localServer) moduleLines(ctx context.Context) (lines []string, err error) {
	answer, err := l.askLoaded(ctx, "MODULE", "LIST")
	modules, _ := answer.([]any)
	for _, module := range modules {
		// Built-in modules have no file.
		path := survey.FieldsOf(module)["path"]
		if !strings.ContainsAny(path, "/.") {
			continue
		}
		line := "loadmodule " + syntax.RedisWord(pathOf(survey.Fields{"dir": l.config["dir"], "module": path}, "module"))
		args, _ := valueOf(module, "args").([]any)
		for _, arg := range args {
			line += " " + syntax.RedisWord(fmt.Sprint(arg))
		}
		lines = append(lines, line)
	}
	return lines, err
}

// trialServer runs as the server's user, because the server has named the program.
func (l *localServer) trialServer(dir, config string) trial.Server {
	s := trial.Server{Program: l.info["executable"], Config: config, Dir: dir, Failure: fmt.Sprint(replication.VersionOf(l.info), " cannot load the file")}
	_, err := os.Stat(s.Program)
	if err != nil {
		s.Program = filepath.Base(s.Program) // a server that was found on the PATH reports a wrong directory
	}
	if os.Geteuid() == 0 && l.uid != 0 {
		s.User = &syscall.Credential{Uid: uint32(l.uid), Gid: uint32(l.gid)}
	}
	return s
}

func unusedPort() (string, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	defer listener.Close()
	_, port, err := net.SplitHostPort(listener.Addr().String())
	return port, err
}

var errNoMemory = errors.New("too little memory to load a second copy of the data alongside the running server")

// checkLoadable verifies that every server can load the spool, which is a snapshot afterwards.
//
// Rule: M-41, M-49.
func (g *Group) checkLoadable(ctx context.Context, l *localServer, s *spool, lowMemory bool) error {
	cannotFit := !s.hasCommands && s.header.Numbers["used-mem"] > spareMemory()-memoryReserve
	if lowMemory || cannotFit {
		return g.checkWithoutLoading(ctx, l, s)
	}
	err := g.withLoaded(ctx, l, s, func(ctx context.Context, temporary *server) error {
		return inOrder(
			func() error { return g.checkReplaceable(ctx, temporary.needs(ctx)) },
			func() error { return s.convert(ctx, temporary) },
			func() error { return s.countKeys(ctx, l, temporary) },
		)
	})
	if errors.Is(err, errNoMemory) && g.Moment == nil {
		return g.checkWithoutLoading(ctx, l, s)
	}
	return err
}

// withLoaded calls use while a temporary server has the spool's data.
func (g *Group) withLoaded(ctx context.Context, l *localServer, s *spool, use func(context.Context, *server) error) error {
	if s.hasCommands {
		err := os.Rename(s.path(spoolName), s.path(commandsName))
		if err != nil {
			return err
		}
	}
	port, err := unusedPort()
	if err != nil {
		return err
	}
	password := rand.Text()
	config, err := l.trialConfig(ctx, port, password, s.contents)
	if err != nil {
		return err
	}
	ctx, end := guardMemory(ctx)
	defer end()
	ctx, stop := l.trialServer(s.dir.Name(), config).Start(ctx)
	defer stop()

	temporary := newServer("127.0.0.1:"+port, survey.Options{Password: password})
	defer temporary.client.Close()
	for temporary.info["loading"] != "0" {
		g.Progress("loading the file into a temporary server (" + cmp.Or(temporary.info["loading_loaded_perc"], "0") + "%)")
		err = sleep(ctx, poll)
		if err != nil {
			return err
		}
		_ = temporary.refresh(ctx) // it may not be listening yet
	}
	if temporary.rejectedCommands() > 0 {
		return fmt.Errorf("the server rejects %s of the append-only file, such as a SELECT beyond its %s databases or an option of a later version",
			plural.Count(int(temporary.rejectedCommands()), "command"), l.config["databases"])
	}
	err = use(ctx, temporary)
	if err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	return nil
}

// convert replaces an append-only file with a snapshot of its data.
func (s *spool) convert(ctx context.Context, temporary *server) error {
	if !s.hasCommands {
		return nil
	}
	// The snapshot takes the place of the commands on the disk. The server only appends expiries from now on.
	err := s.truncate(0)
	if err != nil {
		return err
	}
	const saveTimeout = time.Hour
	client := temporary.client.Patient(saveTimeout)
	defer client.Close()
	// In one pipeline, no key expires between the count and the snapshot.
	answers := client.AskAll(ctx, temporary.address, [][]string{{"INFO"}, {"SAVE"}})
	if answers[1].Err != nil {
		return fmt.Errorf("the temporary server cannot save a snapshot in %s: %w", s.data.Name(), answers[1].Err)
	}
	s.expired = reply.InfoFields(answers[0].Text()).Number("expired_keys")
	s.file.Close()
	s.size = sizeOf(s.path(spoolName))
	s.file, err = os.OpenFile(s.path(spoolName), os.O_RDONLY|syscall.O_NOFOLLOW, 0)
	return err
}

// countKeys needs the checker on Redis 6.2, and after an append-only file, whose expired keys a server loads.
func (s *spool) countKeys(ctx context.Context, l *localServer, temporary *server) error {
	skipped, isReported := temporary.info.Int("rdb_last_load_keys_expired")
	if isReported && !s.hasCommands {
		s.keys, _ = temporary.keys()
		s.expired = skipped + temporary.info.Number("expired_keys")
		return nil
	}
	report, err := l.scan(ctx, s.path(spoolName))
	s.keys = report.keys
	s.expired += report.expired
	return err
}

// guardMemory returns a context that ends with errNoMemory before the running server would lack memory.
func guardMemory(parent context.Context) (context.Context, func()) {
	ctx, end := context.WithCancelCause(parent)
	go func() {
		// The first pause is longer, because a server that was just killed is still releasing its memory.
		for period := slowPoll / 2; sleep(ctx, period) == nil; period = poll {
			if spareMemory() < memoryReserve {
				end(errNoMemory)
			}
		}
	}()
	return ctx, func() { end(nil) }
}
