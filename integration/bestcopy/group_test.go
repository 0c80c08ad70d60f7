package bestcopy

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/workload"
	"gosentinel/internal/wire/reply"
)

const (
	// patience bounds a wait for something that must happen. It outlasts a TILT period.
	patience = 90 * time.Second
	// pollInterval is long because dozens of groups are polled concurrently.
	pollInterval = 250 * time.Millisecond

	downAfter = 3 * time.Second
	// stablePeriod is how long a converged group must stay unchanged. A converged group holds
	// only one copy of the data, so this only has to outlast a pending SDOWN.
	stablePeriod = downAfter + time.Second

	allWrites = 1000
	// defaultSyncDelay is the servers' default for repl-diskless-sync-delay, in seconds.
	defaultSyncDelay = "5"
)

// persistence is how a server stores its data.
type persistence string

const (
	memoryOnly persistence = "none"
	snapshots  persistence = "rdb"
	appendOnly persistence = "aof"
)

func (p persistence) directives() []string {
	switch p {
	case snapshots:
		return []string{"save 3600 1"}
	case appendOnly:
		return []string{"appendonly yes"}
	}
	return nil
}

// groupOptions describe a group of servers and its three Sentinels.
type groupOptions struct {
	name            string        // of the master; default mm
	persistence     []persistence // one entry per server; the first server starts as the master
	serverLines     []string
	sentinelLines   []string
	kind            testbed.Kind
	failoverTimeout time.Duration
	monitored       int // index of the server that sentinel.conf names
	synchronous     bool
}

// group is a replication group whose processes can be stopped and restarted.
type group struct {
	testbed.Cluster
	bed         *testbed.Bed
	options     groupOptions
	original    map[string][]byte // configuration files as first written, by path
	data        *workload.Data
	checkpoints map[int]workload.Checkpoint // by the number of writes
	backup      []byte                      // the master's snapshot before the fault
	hasOperator bool                        // who runs the command for which Sentinels without any files wait
}

func newGroup(bed *testbed.Bed, o groupOptions) *group {
	if o.name == "" {
		o.name = "mm"
	}
	return &group{
		Cluster: testbed.Cluster{Name: o.name}, bed: bed, options: o, original: map[string][]byte{},
		data: workload.New(), checkpoints: map[int]workload.Checkpoint{0: nil},
	}
}

// start starts the servers and the Sentinels, and waits until they all know each other.
func (g *group) start() error {
	for range g.options.persistence {
		err := g.addServer()
		if err != nil {
			return err
		}
	}
	err := g.finishFirstSync()
	if err != nil {
		return err
	}
	err = g.addSentinels()
	if err != nil {
		return err
	}
	return g.awaitSettled()
}

// addServer starts the next server. All but the first are replicas of the first.
func (g *group) addServer() error {
	index := len(g.Redis)
	// The testbed turns the sync delay off, but it decides how soon a replica is overwritten.
	lines := []string{"repl-diskless-sync-delay " + defaultSyncDelay}
	o := testbed.RedisOptions{Lines: slices.Concat(lines, g.options.persistence[index].directives(), g.options.serverLines)}
	if index > 0 {
		o.Master = g.Redis[0]
	}
	server, err := g.bed.Redis(fmt.Sprintf("%s-server%d", g.Name, index+1), o)
	if err != nil {
		return err
	}
	g.Redis = append(g.Redis, server)
	g.original[server.Conf], err = os.ReadFile(server.Conf)
	return err
}

// finishFirstSync links the replicas without waiting for the master's sync delay.
func (g *group) finishFirstSync() error {
	const setting = "repl-diskless-sync-delay"
	master := g.Redis[0]
	configured, err := master.Do("CONFIG", "GET", setting)
	if err != nil {
		return err
	}
	_, err = master.Do("CONFIG", "SET", setting, "0")
	if err != nil {
		return err
	}
	err = poll(patience, func() error { return g.replicatesFrom(master) })
	if err != nil {
		return err
	}
	_, err = master.Do("CONFIG", "SET", setting, configured.Elems[1].Str)
	return err
}

func (g *group) addSentinels() error {
	monitored := g.Redis[g.options.monitored]
	lines := append([]string{
		fmt.Sprintf("sentinel monitor %s %s %d 2", g.Name, monitored.Host, monitored.Port),
		fmt.Sprintf("sentinel down-after-milliseconds %s %d", g.Name, downAfter.Milliseconds()),
		fmt.Sprintf("sentinel failover-timeout %s %d", g.Name, g.options.failoverTimeout.Milliseconds()),
	}, g.options.sentinelLines...)
	if g.options.synchronous {
		lines = append(lines, fmt.Sprintf("#gosentinel sync-replicas %s 1", g.Name))
	}
	for i := range 3 {
		name := fmt.Sprintf("%s-sentinel%d", g.Name, i+1)
		s, err := g.bed.PrepareSentinel(name, testbed.SentinelOptions{Kind: g.options.kind, Lines: lines})
		if err != nil {
			return err
		}
		g.Sentinels = append(g.Sentinels, s)
		g.original[s.Conf], err = os.ReadFile(s.Conf)
		if err != nil {
			return err
		}
	}
	return g.startSentinels()
}

// startSentinels starts all Sentinels concurrently.
func (g *group) startSentinels() error {
	for _, s := range g.Sentinels {
		err := s.Launch()
		if err != nil {
			return err
		}
	}
	for _, s := range g.Sentinels {
		err := s.Ready()
		if err != nil {
			return err
		}
	}
	return nil
}

func (g *group) sentinelProcesses() []*testbed.Process {
	var processes []*testbed.Process
	for _, s := range g.Sentinels {
		processes = append(processes, s.Process)
	}
	return processes
}

// awaitSettled waits until the group has converged and every Sentinel knows all of it.
func (g *group) awaitSettled() error {
	return poll(patience, func() error {
		for _, s := range g.Sentinels {
			err := s.Sees(g.Name, len(g.Redis)-1, len(g.Sentinels)-1)
			if err != nil {
				return err
			}
		}
		_, err := g.converged()
		return err
	})
}

// requestFailover sends SENTINEL FAILOVER until a Sentinel accepts it.
func (g *group) requestFailover() error {
	return poll(patience, func() error {
		_, err := g.Sentinels[0].Do("SENTINEL", "FAILOVER", g.Name)
		return err
	})
}

// moveMaster fails the first server over and waits until it is a replica.
func (g *group) moveMaster() error {
	err := g.requestFailover()
	if err != nil {
		return err
	}
	err = poll(patience, func() error {
		master, err := g.Master()
		if err != nil {
			return err
		}
		return g.Redis[0].Follows(master.Addr())
	})
	if err != nil {
		return err
	}
	return g.awaitSettled()
}

// fill runs the workload until it has made total writes, and waits until all replicas confirm.
func (g *group) fill(master *testbed.Redis, total int) error {
	client, err := master.Dial()
	if err != nil {
		return err
	}
	defer client.Close()
	client.Timeout = patience
	err = g.data.Run(client, total-g.data.Steps())
	if err != nil {
		return err
	}
	replicas := len(g.Redis) - 1
	confirmed, err := client.Do("WAIT", strconv.Itoa(replicas), "60000")
	if err != nil {
		return err
	}
	if int(confirmed.Int) < replicas {
		return fmt.Errorf("%d of %d replicas confirmed the write to %s", confirmed.Int, replicas, master.Name)
	}
	g.checkpoints[total] = g.data.Checkpoint()
	return nil
}

// load makes all writes. Each server in snapshotWrites saves when it has that many.
// It returns once every Sentinel has polled every server after the last write.
func (g *group) load(master *testbed.Redis, snapshotWrites map[*testbed.Redis]int) error {
	steps := []int{allWrites}
	for _, writes := range snapshotWrites {
		steps = append(steps, writes)
	}
	slices.Sort(steps)
	for _, writes := range slices.Compact(steps) {
		err := g.fill(master, writes)
		if err != nil {
			return err
		}
		for _, server := range g.Redis {
			if snapshotWrites[server] != writes {
				continue
			}
			err = save(server)
			if err != nil {
				return err
			}
		}
	}
	lastWrite := time.Now()
	return poll(patience, func() error { return errors.Join(g.polledSince(lastWrite), g.appendFilesComplete()) })
}

// save takes a snapshot. SAVE is refused while a background save is in progress.
func save(server *testbed.Redis) error {
	return poll(patience, func() error {
		_, err := server.Do("SAVE")
		return err
	})
}

// polledSince returns nil if every Sentinel has received INFO from every running server after moment.
func (g *group) polledSince(moment time.Time) error {
	for _, s := range g.Sentinels {
		elapsed := time.Since(moment)
		master, err := s.State(g.Name)
		if err != nil {
			return err
		}
		replicas, err := s.Do("SENTINEL", "REPLICAS", g.Name)
		if err != nil {
			return err
		}
		servers := []reply.Fields{master}
		for _, replica := range replicas.Elems {
			servers = append(servers, reply.FieldsOf(replica))
		}
		for _, server := range servers {
			process, err := g.At(server.Address())
			if err != nil {
				return err
			}
			if !process.Running() {
				continue
			}
			// Redis Sentinel reports an age of 0 until the first reply, which has the run ID.
			if server["runid"] == "" || server.Millis("info-refresh") >= elapsed {
				return fmt.Errorf("%s has no recent INFO from %s", s.Name, server.Address())
			}
		}
	}
	return nil
}

// appendFilesComplete returns nil if no server has data that is missing from its append-only file.
func (g *group) appendFilesComplete() error {
	for _, server := range g.Redis {
		fields, err := info(server, "persistence")
		if err != nil {
			return err
		}
		for _, name := range []string{"aof_rewrite_in_progress", "aof_rewrite_scheduled", "aof_buffer_length"} {
			if fields.Number(name) != 0 {
				return fmt.Errorf("%s reports %s:%s", server.Name, name, fields[name])
			}
		}
	}
	return nil
}

// restoreConfig discards what a stopped process has written to its configuration file.
func (g *group) restoreConfig(path string) error {
	return os.WriteFile(path, g.original[path], 0o644)
}

// startAsReplica makes a stopped server start without a master, as synchronous mode requires.
func (g *group) startAsReplica(server *testbed.Redis) error {
	text, err := os.ReadFile(server.Conf)
	if err != nil {
		return err
	}
	return os.WriteFile(server.Conf, fmt.Appendf(text, "replicaof 127.0.0.1 %d\n", g.bed.Port()), 0o644)
}

func snapshotPath(server *testbed.Redis) string {
	return filepath.Join(filepath.Dir(server.Conf), "dump.rdb")
}

// wipe leaves a stopped process only its log and its configuration file.
func wipe(p *testbed.Process, config string) error {
	dir := filepath.Dir(config)
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		path := filepath.Join(dir, entry.Name())
		if path == config || path == p.Log {
			continue
		}
		err = os.RemoveAll(path)
		if err != nil {
			return err
		}
	}
	return nil
}

// stop signals all processes and then waits until they have exited.
func stop(signal syscall.Signal, processes ...*testbed.Process) error {
	for _, p := range processes {
		p.Signal(signal)
	}
	for _, p := range processes {
		exited := p.Wait(patience)
		if !exited {
			return fmt.Errorf("%s did not exit after signal %d", p.Name, signal)
		}
	}
	return nil
}

// logs returns the log of every process and the configuration file of every Sentinel.
func (g *group) logs() string {
	var text strings.Builder
	text.WriteString(g.bed.Logs(1 << 20))
	for _, s := range g.Sentinels {
		file, err := s.File()
		if err != nil {
			file = err.Error() + "\n"
		}
		fmt.Fprintf(&text, "--- sentinel.conf of %s\n%s", s.Name, file)
	}
	return text.String()
}
