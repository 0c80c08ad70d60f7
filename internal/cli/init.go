package cli

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"gosentinel/internal/ops/bootstrap"
	"gosentinel/internal/ops/rollout"
)

// initOptions are the flags of `gosentinel init`.
type initOptions struct {
	group bootstrap.Group
	sshOptions
	dir, from                 string
	add, remove, renew, newCA bool
	shards, portOffset        int
}

// Rule: M-20, M-21.
func initCommand() *cobra.Command {
	var o initOptions
	c := &cobra.Command{
		Use:   "init NAME HOST...",
		Short: "Write the files for a new, secured group",
		Long: "Writes one editable configuration for the servers and one for the Sentinels,\n" +
			"with passwords and certificates, and derives a directory for each host and one\n" +
			"for clients. It changes no host: 'apply' delivers the files.\n\n" +
			"With three or more servers, the group uses synchronous mode. With --shards, it\n" +
			"is an asynchronous Redis Cluster.",
		Example: `  # A new group
  gosentinel init mymaster 10.0.0.1 10.0.0.2 10.0.0.3

  # Two servers, and a third host that only votes
  gosentinel init mymaster 10.0.0.1 10.0.0.2 --witness 10.0.0.3

  # A Redis Cluster
  gosentinel init shop 10.0.0.1 10.0.0.2 10.0.0.3 --shards 6

  # A second group on the same hosts
  gosentinel init sessions 10.0.0.1 10.0.0.2 10.0.0.3 --port-offset 100

  # Later, in the same directory
  gosentinel init mymaster --add 10.0.0.4
  gosentinel init mymaster --remove 10.0.0.1
  gosentinel init mymaster --renew
  gosentinel init mymaster --endpoint redis.example.com

  # Rebuild a lost directory
  gosentinel init mymaster --from 10.0.0.1`,
		Args: o.checkUsage,
		RunE: o.run,
	}
	f, g := c.Flags(), &o.group
	f.SortFlags = false
	f.StringVar(&o.dir, "dir", "", "the group's `directory` on this machine (default: ./NAME)")
	f.BoolVar(&g.Valkey, "valkey", false, "run valkey-server instead of redis-server")
	f.BoolVar(&g.NoTLS, "no-tls", false, "send passwords and data unencrypted")
	f.BoolVar(&g.Async, "async", false, "replicate asynchronously; a failover can lose acknowledged writes")
	f.IntVar(&o.shards, "shards", 0, "create a Redis Cluster with this fixed `number` of shards, from 3 to 64")
	f.IntVar(&o.portOffset, "port-offset", 0, "add this `number` to every default port, such as 100 for a second group on the same hosts")
	f.IntVar(&g.ServerPort, "server-port", 6379, "`port` of the servers; shard N has this port plus N, by default 7000+N")
	f.IntVar(&g.ProxyPort, "proxy-port", 6380, "`port` of the proxies, to which applications connect")
	f.IntVar(&g.SentinelPort, "sentinel-port", 26379, "`port` of the Sentinels")
	f.IntVar(&g.ProbePort, "probe-port", 16379, "first of three HTTP `port`s: server, proxy and Sentinel")
	f.StringVar(&g.Endpoint, "endpoint", "", "DNS `name` or load balancer address through which applications reach the proxies")
	f.StringSliceVar(&g.Witnesses, "witness", nil, "a further `host` that runs a Sentinel and a proxy, but no server")
	f.BoolVar(&o.add, "add", false, "add the hosts to the existing group")
	f.BoolVar(&o.remove, "remove", false, "remove the hosts from the existing group")
	f.BoolVar(&o.renew, "renew", false, "issue new certificates for the existing group")
	f.BoolVar(&o.newCA, "new-ca", false, "add a new CA to the existing group, to replace a lost CA key")
	f.StringVar(&o.from, "from", "", "rebuild the directory from this `host` of the running group")
	o.register(c)
	wrongUsage(c)
	return c
}

// modes returns the given flags that select what happens to an existing group.
func (o *initOptions) modes(c *cobra.Command, args []string) (modes []string) {
	for name, isGiven := range map[string]bool{
		"add": o.add, "remove": o.remove, "renew": o.renew, "new-ca": o.newCA,
		"from": c.Flags().Changed("from"), "endpoint": c.Flags().Changed("endpoint") && len(args) == 1,
	} {
		if isGiven {
			modes = append(modes, name)
		}
	}
	slices.Sort(modes)
	// --endpoint renews the certificates anyway.
	if slices.Equal(modes, []string{"endpoint", "renew"}) {
		return modes[:1]
	}
	return modes
}

func (o *initOptions) checkUsage(c *cobra.Command, args []string) error {
	modes, given := o.modes(c, args), c.Flags().Changed
	switch {
	case (given("ssh") || given("ssh-user")) && !given("from"):
		return errors.New("--ssh and --ssh-user apply only to --from")
	case given("shards") && (len(modes) > 0 || len(args) == 1):
		return errors.New("--shards applies only to a new cluster; to convert a group or change the number of shards, create another cluster and restore a backup")
	case given("shards") && given("async") && !o.group.Async:
		return errors.New("a cluster has no synchronous mode")
	case len(modes) == 0 && given("witness") && len(args) == 1:
		return errors.New("missing argument HOST; to add a witness to an existing group, use --add --witness")
	case len(modes) == 0:
		return arguments(len(args), "NAME", "HOST")(c, args)
	case len(modes) > 1:
		return fmt.Errorf("--%s and --%s cannot be combined", modes[0], modes[1])
	case given("endpoint") && modes[0] != "endpoint":
		return fmt.Errorf("--%s and --endpoint cannot be combined", modes[0])
	case given("witness") && !o.add:
		return errors.New("--witness applies only to a new group and to --add")
	}
	for _, name := range []string{"valkey", "no-tls", "async", "port-offset", "server-port", "proxy-port", "sentinel-port", "probe-port"} {
		if given(name) {
			return fmt.Errorf("--%s applies only to a new group; an existing one has the options in group.json", name)
		}
	}
	switch {
	case given("witness"):
		return arguments(len(args), "NAME")(c, args)
	case o.add || o.remove:
		return arguments(len(args), "NAME", "HOST")(c, args)
	}
	return arguments(0, "NAME")(c, args)
}

func (o *initOptions) run(c *cobra.Command, args []string) error {
	name, hosts := args[0], args[1:]
	dir := cmp.Or(o.dir, name)
	var steps string
	var err error
	switch {
	case c.Flags().Changed("from"):
		steps, err = o.rebuild(c, dir, name)
	case slices.Contains(o.modes(c, args), "endpoint"):
		steps, err = bootstrap.SetEndpoint(dir, name, o.group.Endpoint, time.Now())
	case o.newCA:
		steps, err = bootstrap.NewCA(dir, name, time.Now())
	case o.renew:
		steps, err = bootstrap.Renew(dir, name, time.Now())
	case o.remove:
		steps, err = bootstrap.Remove(dir, name, hosts, time.Now())
	case o.add:
		steps, err = bootstrap.Add(dir, name, hosts, time.Now(), o.group.Witnesses...)
	case c.Flags().Changed("shards"):
		steps, err = bootstrap.CreateCluster(dir, o.newGroup(c, name), hosts, o.shards, time.Now())
	default:
		steps, err = bootstrap.Create(dir, o.newGroup(c, name), hosts, time.Now())
	}
	if _, ok := errors.AsType[bootstrap.InputError](err); ok {
		return &failure{statusUsage, err}
	}
	if err != nil && !isPartial(err) {
		return &failure{statusNotSo, err}
	}
	_, printErr := fmt.Fprint(c.OutOrStdout(), steps)
	return cmp.Or(printErr, withStatus(err))
}

// newGroup returns the options of a new group or cluster. A port that has its own option gets no offset.
func (o *initOptions) newGroup(c *cobra.Command, name string) bootstrap.Group {
	g, given := o.group, c.Flags().Changed
	g.Name = name
	if given("shards") && !given("server-port") {
		g.ServerPort = bootstrap.ClusterPort
	}
	for flag, port := range map[string]*int{"server-port": &g.ServerPort, "proxy-port": &g.ProxyPort, "sentinel-port": &g.SentinelPort, "probe-port": &g.ProbePort} {
		if !given(flag) {
			*port += o.portOffset
		}
	}
	return g
}

func (o *initOptions) rebuild(c *cobra.Command, dir, name string) (string, error) {
	dial, err := o.dialer(0, nil) // reading waits for nothing
	if err != nil {
		return "", err
	}
	first, err := bootstrap.CanonicalHost(o.from)
	if err != nil {
		return "", err
	}
	sources, missed := rollout.Fetch(c.Context(), dial, name, first)
	if sources == nil {
		return "", missed
	}
	steps, err := bootstrap.Rebuild(dir, sources, time.Now())
	return steps, cmp.Or(err, missed)
}
