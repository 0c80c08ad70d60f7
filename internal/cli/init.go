package cli

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"gosentinel/internal/bootstrap"
)

// initOptions are the flags of `gosentinel init`.
type initOptions struct {
	group              bootstrap.Group
	dir                string
	add, remove, renew bool
}

// Rule: M-20, M-21.
func initCommand() *cobra.Command {
	var o initOptions
	c := &cobra.Command{
		Use:   "init NAME HOST...",
		Short: "Write the files for a new, secured group",
		Long: "Writes one editable configuration for the servers and one for the Sentinels,\n" +
			"with passwords and certificates, and derives a directory for each host and one\n" +
			"for clients. It connects to no host: 'apply' delivers the files.\n\n" +
			"With three or more hosts, the group uses synchronous mode.",
		Example: `  # A new group
  gosentinel init mymaster 10.0.0.1 10.0.0.2 10.0.0.3

  # Later, in the same directory
  gosentinel init mymaster --add 10.0.0.4
  gosentinel init mymaster --remove 10.0.0.1
  gosentinel init mymaster --renew`,
		Args: o.checkUsage,
		RunE: o.run,
	}
	f, g := c.Flags(), &o.group
	f.SortFlags = false
	f.StringVar(&o.dir, "dir", "", "the group's `directory` on this machine (default: ./NAME)")
	f.BoolVar(&g.Valkey, "valkey", false, "run valkey-server instead of redis-server")
	f.BoolVar(&g.NoTLS, "no-tls", false, "send passwords and data unencrypted")
	f.BoolVar(&g.Async, "async", false, "replicate asynchronously; a failover can lose acknowledged writes")
	f.IntVar(&g.ServerPort, "server-port", 6379, "`port` of the servers")
	f.IntVar(&g.ProxyPort, "proxy-port", 6380, "`port` of the proxies, to which applications connect")
	f.IntVar(&g.SentinelPort, "sentinel-port", 26379, "`port` of the Sentinels")
	f.IntVar(&g.ProbePort, "probe-port", 16379, "first of three HTTP `port`s: server, proxy and Sentinel")
	f.StringVar(&g.Endpoint, "endpoint", "", "DNS `name` or load balancer address through which applications reach the proxies")
	f.BoolVar(&o.add, "add", false, "add the hosts to the existing group")
	f.BoolVar(&o.remove, "remove", false, "remove the hosts from the existing group")
	f.BoolVar(&o.renew, "renew", false, "issue new certificates for the existing group")
	wrongUsage(c)
	return c
}

func (o *initOptions) checkUsage(c *cobra.Command, args []string) error {
	for _, name := range []string{"valkey", "no-tls", "async", "server-port", "proxy-port", "sentinel-port", "probe-port", "endpoint"} {
		if (o.add || o.remove || o.renew) && c.Flags().Changed(name) {
			return fmt.Errorf("--%s applies only to a new group; an existing one has the options in group.json", name)
		}
	}
	switch {
	case o.add && o.renew, o.add && o.remove, o.remove && o.renew:
		return errors.New("--add, --remove and --renew cannot be combined")
	case o.renew:
		return arguments(0, "NAME")(c, args)
	}
	return arguments(len(args), "NAME", "HOST")(c, args)
}

func (o *initOptions) run(c *cobra.Command, args []string) error {
	name, hosts := args[0], args[1:]
	dir := cmp.Or(o.dir, name)
	var steps string
	var err error
	switch {
	case o.renew:
		steps, err = bootstrap.Renew(dir, name, time.Now())
	case o.remove:
		steps, err = bootstrap.Remove(dir, name, hosts, time.Now())
	case o.add:
		steps, err = bootstrap.Add(dir, name, hosts, time.Now())
	default:
		o.group.Name = name
		steps, err = bootstrap.Create(dir, o.group, hosts, time.Now())
	}
	var invalid bootstrap.InputError
	if errors.As(err, &invalid) {
		return &failure{statusUsage, err}
	}
	if err != nil {
		return &failure{statusNotSo, err}
	}
	_, err = fmt.Fprint(c.OutOrStdout(), steps)
	return err
}
