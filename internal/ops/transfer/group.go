package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/rules/timeline"
	"gosentinel/internal/survey"
	"gosentinel/internal/wire/reply"
	"gosentinel/replication"
)

// Options say how to reach a group, and how to talk to the operator.
type Options struct {
	Name      string
	Sentinels []string
	// Server is the only one that a backup uses if there are no Sentinels.
	Server string
	// ClusterSeeds are nodes of the Redis Cluster with that name, if it is one.
	ClusterSeeds []string
	// Moment, if set, is the input of a backup or a restore.
	Moment *Moment
	// SentinelLogin and ServerLogin have the credentials and TLS settings.
	SentinelLogin, ServerLogin survey.Options
	// CommandOptions end each suggested command, so that it reaches the same group. Each has a space before it.
	CommandOptions string
	// Progress shows a line that the next one replaces, and Notice one that stays.
	Progress, Notice func(text string)
	// Confirm shows what will be changed. It returns an error if the command must not continue.
	Confirm func(plan string) error
}

// Group is a master with its replicas and Sentinels.
type Group struct {
	Options
	// IsIncomplete is set once a notice has described a part of the job that is not done.
	IsIncomplete bool

	sentinels *survey.Asker
	servers   []*server      // the configured master first
	shards    []*shard       // of a cluster
	nodes     []cluster.Node // of a cluster, as seed lists them
	seed      string
	upstream  *server // the source of an import, or nil
	// acceptsLostShards is set once a backup has removed those from shards.
	acceptsLostShards bool
	journals          map[string]timeline.Summary // by address
}

// fallShort reports a part of the job that is not done, although the rest continues.
func (g *Group) fallShort(text string) {
	g.IsIncomplete = true
	g.Notice("Warning: " + text)
}

// Open finds the servers of a group.
func Open(ctx context.Context, o Options) (*Group, error) {
	// A change of maintenance mode waits for the disk and for the peers.
	const sentinelTimeout = 10 * time.Second
	g := &Group{Options: o, sentinels: survey.New(o.SentinelLogin).Patient(sentinelTimeout)}
	if o.Server != "" {
		g.servers = []*server{newServer(o.Server, o.ServerLogin)}
		return g, nil
	}
	err := g.discover(ctx)
	if err != nil {
		g.Close()
		return nil, err
	}
	return g, nil
}

// Close closes all connections.
func (g *Group) Close() {
	g.sentinels.Close()
	for _, s := range g.servers {
		s.client.Close()
	}
}

func (g *Group) master() *server { return g.servers[0] }

// askSentinel sends a subcommand about the group to the first Sentinel that responds.
func (g *Group) askSentinel(ctx context.Context, subcommand string, args ...string) (answer any, err error) {
	for range g.Sentinels {
		answer, err = g.sentinels.Ask(ctx, g.Sentinels[0], slices.Concat([]string{"SENTINEL", subcommand, g.Name}, args)...)
		if err == nil || survey.Code(err) != "" {
			break
		}
		g.Sentinels = slices.Concat(g.Sentinels[1:], g.Sentinels[:1])
	}
	return answer, err
}

func (g *Group) sentinelFields(ctx context.Context, subcommand string) (reply.Fields, error) {
	answer, err := g.askSentinel(ctx, subcommand)
	return survey.FieldsOf(answer), err
}

func (g *Group) discover(ctx context.Context) error {
	if g.IsCluster() {
		return g.discoverCluster(ctx)
	}
	addresses, err := g.readServers(ctx)
	if err != nil {
		return err
	}
	g.Close()
	g.servers = nil
	for _, address := range addresses {
		g.servers = append(g.servers, newServer(address, g.ServerLogin))
	}
	return nil
}

// readServers returns the master and its replicas, and notes their journals.
func (g *Group) readServers(ctx context.Context) (addresses []string, err error) {
	master, err := g.sentinelFields(ctx, "MASTER")
	if err != nil {
		return nil, err
	}
	replicas, err := g.askSentinel(ctx, "REPLICAS")
	if err != nil {
		return nil, err
	}
	g.ServerLogin.NoteReplicas(survey.ListOf(replicas))
	g.journals = map[string]timeline.Summary{}
	for _, listed := range append([]reply.Fields{master}, survey.ListOf(replicas)...) {
		if listed["port"] == "0" { // redis-cli --rdb leaves such an entry
			continue
		}
		addresses = append(addresses, listed.Address())
		summary, found := timeline.ParseSummary(listed[timeline.SummaryField])
		if found {
			g.journals[listed.Address()] = summary
		}
	}
	return addresses, nil
}

func isLoginError(err error) bool {
	return slices.Contains([]string{"NOAUTH", "WRONGPASS", "NOPERM"}, survey.Code(err))
}

func explainLogin(err error) error {
	if isLoginError(err) {
		return fmt.Errorf("%w; give the servers' login with --instance-user and --instance-pass-file", err)
	}
	return err
}

const (
	seeGroupDown = `see "The group is down" in the backup guide`
	seeDeadHost  = `see "A host is dead" in the backup guide`
)

var errNoMaster = errors.New("no master is confirmed")

// reachMaster reads the INFO of the server that the Sentinels name, whatever its role.
func (g *Group) reachMaster(ctx context.Context) error {
	err := g.master().probe(ctx)
	switch {
	case isLoginError(err):
		return explainLogin(err)
	case len(g.Sentinels) == 0:
		return fmt.Errorf("%w, because the command has used no Sentinel", errNoMaster)
	case err != nil:
		return fmt.Errorf("%w (%w)", errNoMaster, err)
	case g.master().info["cluster_enabled"] == "1":
		return fmt.Errorf("%s is a single node of a Redis Cluster; monitor the whole cluster with '#gosentinel cluster'", g.Name)
	}
	return nil
}

func (g *Group) checkMaster(ctx context.Context) error {
	err := g.reachMaster(ctx)
	if err != nil {
		return err
	}
	if !g.master().isMaster() {
		return fmt.Errorf("%w (%s is a replica at the moment)", errNoMaster, g.master().address)
	}
	return nil
}

// dataNeeds is what a server must have to hold a data set.
type dataNeeds struct {
	version           replication.Version
	databases, memory int64
	modules           []reply.Fields
}

func (s *server) needs(ctx context.Context) dataNeeds {
	n := dataNeeds{version: replication.VersionOf(s.info), memory: s.dataMemory()}
	_, n.databases = s.keys()
	n.modules, _ = s.modules(ctx) // a managed source may deny it
	// A cache is briefly above its limit after each write.
	if s.info.Number("maxmemory") > 0 && s.info["maxmemory_policy"] != "noeviction" {
		n.memory = min(n.memory, s.info.Number("maxmemory"))
	}
	return n
}

// memoryTolerance is how much the same data can differ in size between two servers, whose hash
// tables have grown at other times. A full group must still accept its own backup.
const memoryTolerance = 0.1

// checkReplaceable verifies that every server can take the data.
//
// Rule: M-41.
func (g *Group) checkReplaceable(ctx context.Context, data dataNeeds) error {
	for _, s := range g.servers {
		settings, settingsErr := s.settings(ctx)
		loaded, err := s.modules(ctx)
		err = errors.Join(settingsErr, err)
		if err != nil {
			return err
		}
		limit := s.info.Number("maxmemory")
		margin := int64(float64(limit) * memoryTolerance)
		memory := cmp.Or(limit, s.info.Number("total_system_memory"))
		switch {
		case !replication.VersionOf(s.info).CanFollow(data.version):
			return fmt.Errorf("%s runs %s, which cannot replicate from %s", s.address, replication.VersionOf(s.info), data.version)
		case data.databases > settings.Number("databases"):
			return fmt.Errorf("the data needs %d databases, and %s has %s", data.databases, s.address, settings["databases"])
		case memory > 0 && data.memory > memory+margin:
			return fmt.Errorf("too little memory: the data needs %s, and %s may use %s; raise maxmemory", Megabytes(data.memory), s.address, Megabytes(memory))
		case s == g.master() && limit > 0 && data.memory > limit-margin:
			g.Notice(fmt.Sprintf("Warning: the data needs %s and maxmemory is %s, so the group may evict keys or reject writes immediately.", Megabytes(data.memory), Megabytes(limit)))
		}
		for _, module := range data.modules {
			if !slices.ContainsFunc(loaded, func(other reply.Fields) bool { return other["name"] == module["name"] }) {
				return fmt.Errorf("%s lacks the module %s", s.address, module["name"])
			}
		}
	}
	return nil
}

// requireAll reads every server's INFO. One that is missing would return with the replaced data.
func (g *Group) requireAll(ctx context.Context) error {
	err := g.reachMaster(ctx)
	if errors.Is(err, errNoMaster) {
		return fmt.Errorf("%w; wait for the failover, or %s", err, seeGroupDown)
	}
	if err != nil {
		return err
	}
	_, err = g.askSentinel(ctx, "MAINTENANCE")
	if err != nil {
		return fmt.Errorf("this command needs maintenance mode, which Redis Sentinel lacks: %w", err)
	}
	for _, s := range g.servers {
		err = s.refresh(ctx)
		if err != nil {
			return fmt.Errorf("every server must be running; start this one, or remove it with 'gosentinel forget replica' (%s): %w", seeDeadHost, err)
		}
	}
	return nil
}
