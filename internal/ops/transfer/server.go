package transfer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"gosentinel/internal/survey"
	"gosentinel/internal/wire/reply"
	"gosentinel/replication"
)

const (
	// replyTimeout allows for a server that is freeing a large data set or forking.
	replyTimeout = time.Minute
	// poll is the period of waits during which clients may be waiting too.
	poll = 20 * time.Millisecond
	// slowPoll is the period of waits for a copy or a load.
	slowPoll = 200 * time.Millisecond
)

// server is a Redis or Valkey server, with its latest INFO.
type server struct {
	address string
	login   survey.Options
	client  *survey.Asker
	info    reply.Fields
	renamed map[string]string // the names under which ask sends some commands
}

func newServer(address string, login survey.Options) *server {
	return &server{address: address, login: login, client: survey.New(login).Patient(replyTimeout)}
}

// ask sends a command that is safe to repeat. It repeats it once, because a role change closes connections.
func (s *server) ask(ctx context.Context, command ...string) (any, error) {
	if s.renamed[command[0]] != "" {
		command = append([]string{s.renamed[command[0]]}, command[1:]...)
	}
	answer, err := s.client.Ask(ctx, s.address, command...)
	if err != nil && survey.Code(err) == "" {
		return s.client.Ask(ctx, s.address, command...)
	}
	return answer, err
}

// askLoaded waits while the server is loading, as it may be after an interrupted command.
func (s *server) askLoaded(ctx context.Context, command ...string) (any, error) {
	for {
		answer, err := s.ask(ctx, command...)
		if survey.Code(err) != "LOADING" {
			return answer, err
		}
		_ = sleep(ctx, slowPoll) // the next request fails if ctx has ended
	}
}

func (s *server) do(ctx context.Context, command ...string) error {
	_, err := s.ask(ctx, command...)
	return err
}

func (s *server) refresh(ctx context.Context) error {
	answer, err := s.ask(ctx, "INFO")
	text, _ := answer.(string)
	s.info = reply.InfoFields(text)
	return err
}

// probe is refresh for a server whose host may be down.
func (s *server) probe(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	return s.refresh(ctx)
}

// rejectedCommands counts the commands of a master or of an append-only file that have failed.
func (s *server) rejectedCommands() int64 { return s.info.Number("unexpected_error_replies") }

// errorCounts are a server's counters at one moment. A module may replicate a command that has
// failed, and rejected then counts it too.
type errorCounts struct {
	rejected int64 // see rejectedCommands
	extra    int64 // see replication.ExtraErrors
	failed   replication.ModuleFailures
}

func (s *server) failures(ctx context.Context) (errorCounts, error) {
	answer, err := s.ask(ctx, "INFO", "all")
	text, _ := answer.(string)
	return errorCounts{
		rejected: reply.InfoFields(text).Number("unexpected_error_replies"),
		extra:    replication.ExtraErrors(text),
		failed:   replication.ParseModuleFailures(text),
	}, err
}

func (s *server) settings(ctx context.Context) (reply.Fields, error) {
	answer, err := s.ask(ctx, "CONFIG", "GET", "*")
	return survey.FieldsOf(answer), err
}

func (s *server) modules(ctx context.Context) ([]reply.Fields, error) {
	answer, err := s.askLoaded(ctx, "MODULE", "LIST")
	return survey.ListOf(answer), err
}

func (s *server) isMaster() bool { return s.info["role"] == "master" }

func (s *server) isLinked() bool { return s.info["master_link_status"] == "up" }

// position is a point in a replication stream.
type position struct {
	replID string
	offset int64
}

func (s *server) position() position {
	return position{s.info["master_replid"], s.info.Number("master_repl_offset")}
}

func (p position) covers(other position) bool {
	return p.replID == other.replID && p.offset >= other.offset
}

// keysByDatabase reads INFO.
func keysByDatabase(info reply.Fields) map[int]int64 {
	keys := map[int]int64{}
	for name, value := range info {
		var database int
		var n int64
		_, err := fmt.Sscanf(name+":"+value, "db%d:keys=%d", &database, &n)
		if err == nil {
			keys[database] = n
		}
	}
	return keys
}

// databases returns those that have keys, in order.
func (s *server) databases() []int { return slices.Sorted(maps.Keys(keysByDatabase(s.info))) }

// keys returns the number of keys, and the number of databases that they need.
func (s *server) keys() (keys, databases int64) {
	for database, n := range keysByDatabase(s.info) {
		keys, databases = keys+n, max(databases, int64(database)+1)
	}
	return keys, databases
}

// scanBatch is how many keys share a round trip. A server serves its clients between the batches.
const scanBatch = "256"

// scanKeys calls visit with batches of the matching keys, until it fails.
func (s *server) scanKeys(ctx context.Context, database int, pattern string, visit func(keys []string) error) error {
	for cursor := "0"; ; {
		answers := s.client.AskAll(ctx, s.address, [][]string{
			{"SELECT", strconv.Itoa(database)}, {"SCAN", cursor, "MATCH", pattern, "COUNT", scanBatch}, {"SELECT", "0"},
		})
		page, _ := answers[1].Value.([]any)
		if len(page) != 2 {
			return fmt.Errorf("cannot list the keys: %w", answers[1].Err)
		}
		cursor, _ = page[0].(string)
		found, _ := page[1].([]any)
		keys := make([]string, len(found))
		for k := range found {
			keys[k], _ = found[k].(string)
		}
		err := visit(keys)
		if err != nil || cursor == "0" {
			return err
		}
	}
}

// dataMemory is the memory that another server needs for the same data.
func (s *server) dataMemory() int64 {
	buffers := s.info.Number("mem_replication_backlog") + s.info.Number("mem_clients_slaves") + s.info.Number("mem_clients_normal")
	return s.info.Number("used_memory") - buffers - s.info.Number("mem_aof_buffer")
}

// pathOf returns the file that a setting names.
func pathOf(settings reply.Fields, name string) string {
	if settings[name] == "" || filepath.IsAbs(settings[name]) {
		return settings[name]
	}
	return filepath.Join(settings["dir"], settings[name])
}

// sleep returns an error if ctx ends first.
func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Megabytes formats a size for messages.
func Megabytes(bytes int64) string {
	return strconv.FormatFloat(float64(bytes)/1e6, 'f', 1, 64) + " MB"
}

// awaitPosition waits until a replica has reached a position.
func (s *server) awaitPosition(ctx context.Context, required position, patience time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		err := s.refresh(ctx)
		switch {
		case err != nil:
			return err
		case !s.isLinked(), s.position().replID != required.replID:
			return errors.New("it is not in sync")
		case s.position().covers(required):
			return nil
		}
		_ = sleep(ctx, time.Millisecond) // writes may be paused meanwhile; the next poll fails if the time is up
	}
}
