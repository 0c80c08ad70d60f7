package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/reply"
	"gosentinel/internal/survey"
	"gosentinel/replication"
)

// Options say how to reach a group, and how to talk to the operator.
type Options struct {
	Name      string
	Sentinels []string
	// SentinelLogin and ServerLogin have the credentials and TLS settings.
	SentinelLogin, ServerLogin survey.Options
	// Progress shows a line that the next one replaces, and Notice one that stays.
	Progress, Notice func(text string)
	// Confirm shows what will be changed. It returns an error if the command must not continue.
	Confirm func(plan string) error
}

// Group is a master with its replicas and Sentinels.
type Group struct {
	Options
	sentinels *survey.Asker
	servers   []*server // the configured master first
}

// Open finds the servers of a group.
func Open(ctx context.Context, o Options) (*Group, error) {
	// A change of maintenance mode waits for the disk and for the peers.
	const sentinelTimeout = 10 * time.Second
	g := &Group{Options: o, sentinels: survey.New(o.SentinelLogin).Patient(sentinelTimeout)}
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
	master, err := g.sentinelFields(ctx, "MASTER")
	if err != nil {
		return err
	}
	replicas, err := g.askSentinel(ctx, "REPLICAS")
	if err != nil {
		return err
	}
	g.Close()
	g.servers = []*server{newServer(master.Address(), g.ServerLogin)}
	for _, replica := range survey.ListOf(replicas) {
		if replica["port"] != "0" { // redis-cli --rdb leaves such an entry
			g.servers = append(g.servers, newServer(replica.Address(), g.ServerLogin))
		}
	}
	err = g.master().refresh(ctx)
	switch {
	case survey.Code(err) != "":
		return fmt.Errorf("%w; give the servers' login with --instance-user and --instance-pass-file", err)
	case err != nil:
		return fmt.Errorf("the master does not respond: %w", err)
	case g.master().info["cluster_enabled"] == "1":
		return fmt.Errorf("%s is a Redis Cluster, which this command does not support", g.Name)
	}
	return nil
}

// checkReplaceable verifies that every server can take the data that another server holds.
//
// Rule: M-41.
func (g *Group) checkReplaceable(ctx context.Context, data *server) error {
	_, databases := data.keys()
	modules, _ := data.modules(ctx) // a managed source may deny it
	for _, s := range g.servers {
		settings, settingsErr := s.settings(ctx)
		loaded, err := s.modules(ctx)
		err = errors.Join(settingsErr, err)
		if err != nil {
			return err
		}
		memory := cmp.Or(s.info.Number("maxmemory"), s.info.Number("total_system_memory"))
		switch {
		case !replication.VersionOf(s.info).CanFollow(replication.VersionOf(data.info)):
			return fmt.Errorf("%s runs %s, which cannot replicate from %s", s.address, replication.VersionOf(s.info), replication.VersionOf(data.info))
		case databases > settings.Number("databases"):
			return fmt.Errorf("the data needs %d databases, and %s has %s", databases, s.address, settings["databases"])
		case memory > 0 && data.dataMemory() > memory:
			return fmt.Errorf("too little memory: the data needs %s, and %s may use %s; raise maxmemory", Megabytes(data.dataMemory()), s.address, Megabytes(memory))
		}
		for _, module := range modules {
			if !slices.ContainsFunc(loaded, func(other reply.Fields) bool { return other["name"] == module["name"] }) {
				return fmt.Errorf("%s lacks the module %s", s.address, module["name"])
			}
		}
	}
	return nil
}

// requireAll reads every server's INFO. One that is missing would return with the replaced data.
func (g *Group) requireAll(ctx context.Context) error {
	_, err := g.askSentinel(ctx, "MAINTENANCE")
	if err != nil {
		return fmt.Errorf("this command needs maintenance mode, which Redis Sentinel lacks: %w", err)
	}
	for _, s := range g.servers {
		err = s.refresh(ctx)
		if err != nil {
			return fmt.Errorf("every server must be running; start this one, or remove it with 'gosentinel forget replica': %w", err)
		}
	}
	return nil
}

// suspendFailover turns maintenance mode on. It need not reach every Sentinel.
func (g *Group) suspendFailover(ctx context.Context, period time.Duration) error {
	_, refusal := g.askSentinel(ctx, "MAINTENANCE", "ON", strconv.Itoa(int(period.Seconds())))
	status, err := g.sentinelFields(ctx, "MAINTENANCE")
	if status["effective"] != "yes" {
		return errors.Join(errors.New("cannot turn maintenance mode on"), refusal, err)
	}
	return nil
}

func (g *Group) resumeFailover(ctx context.Context) error {
	_, err := g.askSentinel(ctx, "MAINTENANCE", "OFF")
	if err != nil && !strings.Contains(err.Error(), "not acknowledged by") {
		return fmt.Errorf("cannot turn maintenance mode off: %w", err)
	}
	return nil
}
