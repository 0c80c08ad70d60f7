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
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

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

// sharedSettings are the others that the temporary server takes from the real one.
var sharedSettings = strings.Fields("client-query-buffer-limit locale-collate sanitize-dump-payload")

// blockedCommands get secret names, because the server executes whatever the input has. No server
// writes them to an append-only file.
var blockedCommands = strings.Fields("ACL CONFIG DEBUG MIGRATE MODULE REPLICAOF SLAVEOF")

// temporaryServer has the data of a spool.
type temporaryServer struct {
	*server
	running context.Context // its cause says why the server has ended
	stop    func()
	log     trial.Log
}

// trialConfig returns the temporary server's configuration.
func (s *spool) trialConfig(ctx context.Context, temporary *server) ([]string, error) {
	host, port, _ := net.SplitHostPort(temporary.address)
	lines := []string{"bind " + host, "port " + port, "requirepass " + temporary.login.Password, `save ""`, "loglevel warning", "dbfilename " + spoolName}
	for _, name := range slices.Sorted(maps.Keys(s.local.config)) {
		isOfModule := strings.Contains(name, ".")
		if isOfModule || loadingSetting.MatchString(name) || slices.Contains(sharedSettings, name) {
			lines = append(lines, name+" "+syntax.RedisWord(s.local.config[name]))
		}
	}
	// With the default, its snapshots are never compressed as a whole, so that a backup can be verified.
	if s.local.config[compressionSetting] == "no" {
		lines = append(lines, compressionSetting+" no")
	}
	if !s.hasChecksum {
		lines = append(lines, "sanitize-dump-payload yes") // nothing else would find a damaged value
	}
	for _, command := range blockedCommands {
		lines = append(lines, "rename-command "+command+" "+temporary.renamed[command])
	}
	modules, err := s.local.moduleLines(ctx)
	return append(lines, modules...), err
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

// reservePort returns a port with a connection in TIME_WAIT. For that minute, the kernel assigns it to no
// other socket, but a server can still listen on it.
func reservePort() (string, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	defer listener.Close()
	client, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		return "", err
	}
	defer client.Close()
	accepted, err := listener.Accept()
	if err != nil {
		return "", err
	}
	accepted.Close() // the side that closes first enters TIME_WAIT
	_, port, err := net.SplitHostPort(listener.Addr().String())
	return port, err
}

var errNoMemory = errors.New("too little memory to load a second copy of the data alongside the running server")

// withLoaded calls use while a temporary server has the spool's data. That server runs until unload.
func (s *spool) withLoaded(ctx context.Context, use func(context.Context, *server) error) (err error) {
	if s.temporary == nil {
		err = s.load(ctx)
	}
	if s.temporary == nil {
		return err
	}
	if err == nil {
		err = use(s.temporary.running, s.temporary.server)
	}
	if err != nil {
		return cmp.Or(context.Cause(s.temporary.running), err)
	}
	return nil
}

func (s *spool) unload() {
	if s.temporary != nil {
		s.temporary.stop()
		s.temporary = nil
	}
}

// load starts the temporary server, and waits until it is a master with all data.
func (s *spool) load(ctx context.Context) error {
	port, err := reservePort()
	if err != nil {
		return err
	}
	t := &temporaryServer{server: newServer("127.0.0.1:"+port, survey.Options{Password: rand.Text()})}
	t.renamed = map[string]string{}
	for _, command := range blockedCommands {
		t.renamed[command] = rand.Text()
	}
	config, err := s.trialConfig(ctx, t.server)
	if err != nil {
		return err
	}
	var f *feed
	if s.hasCommands {
		f, err = s.startFeed(ctx)
		if err != nil {
			return err
		}
		defer f.close()
		config = append(config, f.config...)
	}
	program := s.local.trialServer(s.dir.Name())
	program.Config, program.Log = strings.Join(config, "\n")+"\n", &t.log
	guarded, endGuard := guardMemory(ctx)
	running, kill := program.Start(guarded)
	t.running, s.temporary = running, t
	t.stop = func() {
		t.client.Close()
		kill()
		endGuard()
	}
	for t.info["loading"] != "0" {
		s.progress("loading the file into a temporary server (" + cmp.Or(t.info["loading_loaded_perc"], "0") + "%)")
		err = sleep(running, poll)
		if err != nil {
			return err
		}
		_ = t.refresh(running) // it may not be listening yet
	}
	installed, serving := replication.VersionOf(t.info), replication.VersionOf(s.local.info)
	if !serving.CanFollow(installed) {
		return fmt.Errorf("%s is installed on this host, but the server still runs %s. Run this command as root, or first restart the servers", installed, serving)
	}
	if f == nil {
		return nil
	}
	return f.await(t)
}

// convert replaces an append-only file with a snapshot of its data. temporary.info then describes that snapshot.
func (s *spool) convert(ctx context.Context, temporary *server) error {
	if !s.hasCommands {
		return nil
	}
	// The snapshot takes the place of the commands on the disk.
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
	temporary.info = reply.InfoFields(answers[0].Text())
	s.file.Close()
	s.size = sizeOf(s.path(spoolName))
	s.file, err = os.OpenFile(s.path(spoolName), os.O_RDONLY|syscall.O_NOFOLLOW, 0)
	return err
}

// countKeys sets the numbers of live and of expired keys.
func (s *spool) countKeys(ctx context.Context, temporary *server) error {
	skipped, isReported := temporary.info.Int("rdb_last_load_keys_expired")
	switch {
	case s.hasCommands:
		// As a replica, the server has loaded the expired keys. SCAN deletes them.
		for _, database := range temporary.databases() {
			if strings.Contains(temporary.info["db"+strconv.Itoa(database)], "expires=0") {
				continue
			}
			err := temporary.scanKeys(ctx, database, "*", func([]string) error { return nil })
			if err != nil {
				return err
			}
		}
	case !isReported: // Redis 6.2
		report, err := s.local.scan(ctx, s.path(spoolName))
		s.keys, s.expired = report.keys, report.expired
		return err
	}
	err := temporary.refresh(ctx)
	s.keys, _ = temporary.keys()
	s.expired = skipped + temporary.info.Number("expired_keys")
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
