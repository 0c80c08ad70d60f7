package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"gosentinel/internal/daemon"
	"gosentinel/internal/ops/examine"
	"gosentinel/internal/ops/shell"
	"gosentinel/internal/survey"
	"gosentinel/internal/wire/syntax"
)

// shellOptions are the flags of `gosentinel cli`.
type shellOptions struct {
	session
	instanceLogin
	server, toSentinel string
}

// Rule: M-120.
func (w *world) shell() *cobra.Command {
	o := &shellOptions{}
	c := &cobra.Command{
		Use:   "cli [MASTER] [options] [--] [ARGUMENT...]",
		Short: "Run redis-cli on the master, a server or a Sentinel",
		Long: "Runs the installed redis-cli or valkey-cli with the profile's login and\n" +
			"certificates. It connects to the current master of MASTER, which is a group, a\n" +
			"cluster or a shard. You can omit MASTER if the Sentinels monitor only one.\n\n" +
			"The client gets everything from the first argument that is neither MASTER nor\n" +
			"an option below, and the input. The password is not in its command line.\n\n" +
			"Exit status: the client's; or 1 not found; 2 usage error; 3 could not query any\n" +
			"Sentinel.",
		Example: `  # A prompt on the master
  gosentinel cli

  gosentinel cli mymaster SLOWLOG GET 5
  gosentinel cli mymaster --scan --pattern 'session:*'
  gosentinel cli shop/s2 DBSIZE

  # A particular server or Sentinel
  gosentinel cli mymaster --server 10.0.0.2 INFO replication
  gosentinel cli --to-sentinel 10.0.0.2 SENTINEL MASTERS`,
		DisableFlagParsing: true, // the client's options follow ours
		RunE:               func(c *cobra.Command, args []string) error { return withStatus(o.run(c, args)) },
	}
	o.cmd, o.world = c, w
	c.Flags().SortFlags = false
	c.Flags().StringVar(&o.server, "server", "", "connect to the server at this `host[:port]`")
	c.Flags().StringVar(&o.toSentinel, "to-sentinel", "", "connect to the Sentinel at this `host[:port]`")
	o.instanceLogin.register(c, "log in to the server as this `user` (default: the login for the Sentinels)")
	o.reach.register(c)
	c.ValidArgsFunction = o.completeMasters
	return c
}

// shellLine is a command line of `gosentinel cli`.
type shellLine struct {
	own    []string // our options, and first
	first  string   // the first word that is no option: a master's name, or the client's command
	isName bool     // our options or -- follow first, so it is no command
	rest   []string // for the client
}

// name returns the master that the line names, or "".
func (l *shellLine) name() string {
	if !l.isName {
		return ""
	}
	return l.first
}

// splitShellLine ends our part of the line at --, at an unknown option or at the second word.
func splitShellLine(flags *pflag.FlagSet, args []string) (line shellLine) {
	for len(args) > 0 {
		arg := args[0]
		length := ownOptionLength(flags, arg)
		switch {
		case arg == "--":
			line.isName, line.rest = line.first != "", args[1:]
			return line
		case length > 0:
			line.isName = line.first != ""
		case line.first == "" && arg != "" && !strings.HasPrefix(arg, "-"):
			line.first, length = arg, 1
		default:
			line.rest = args
			return line
		}
		length = min(length, len(args)) // the parser reports a missing value
		line.own, args = append(line.own, args[:length]...), args[length:]
	}
	return line
}

// ownOptionLength returns how many arguments one of our options takes, itself included, or 0.
func ownOptionLength(flags *pflag.FlagSet, arg string) int {
	name, _, hasValue := strings.Cut(arg, "=")
	var flag *pflag.Flag
	switch {
	case strings.HasPrefix(name, "--"):
		flag = flags.Lookup(name[2:])
	case len(name) == 2 && name[0] == '-':
		flag = flags.ShorthandLookup(name[1:])
	}
	switch {
	case flag == nil:
		return 0
	case hasValue || flag.NoOptDefVal != "":
		return 1
	}
	return 2
}

func (o *shellOptions) run(c *cobra.Command, args []string) error {
	line := splitShellLine(c.Flags(), args)
	err := c.Flags().Parse(line.own)
	switch {
	case err != nil:
		return &failure{statusUsage, err}
	case c.Flags().Changed("help"):
		return c.Help()
	case c.Flags().Changed("server") && c.Flags().Changed("to-sentinel"):
		return &failure{statusUsage, errors.New("--server and --to-sentinel cannot be combined")}
	}
	program := shell.Program()
	if program == "" {
		return &failure{statusNotSo, shell.ErrNoProgram}
	}
	o.given = readGivenOptions(c)
	connection, err := o.connect(c.Context(), &line)
	if o.Asker != nil {
		o.Close()
	}
	if err != nil {
		return err
	}
	if line.first != "" && !line.isName {
		line.rest = slices.Insert(line.rest, 0, line.first)
	}
	r := o.clientReach()
	sni, err := r.verifyForClient(c.Context(), connection.Address)
	if err != nil {
		return &failure{statusNotSo, withTLSAdvice(err)}
	}
	connection.Options = slices.Concat(connection.Options, r.tlsArguments(), sni)
	return shell.Exec(program, connection, line.rest)
}

// clientReach follows tls-replication for a server, because the Sentinel's own port may differ in TLS.
func (o *shellOptions) clientReach() *reach {
	r := o.reach
	if r.config != "" && o.toSentinel == "" && !o.cmd.Flags().Changed("tls") {
		settings := &daemon.CheckConfig(r.config, nil).Config.Settings.TLS
		r.tls, r.configTLS = settings.Replication, daemon.TLSSettings(settings)
	}
	return &r
}

// connect returns the client's connection. It sets line.isName if the first word is a master's name.
func (o *shellOptions) connect(ctx context.Context, line *shellLine) (shell.Connection, error) {
	target, err := parseShellTarget(o.cmd)
	if err != nil {
		return shell.Connection{}, &failure{statusUsage, err}
	}
	if o.toSentinel == "" && target.Port == noPort {
		return o.discover(ctx, line, target.Host)
	}
	// An address alone needs no Sentinel, so it also works while all of them are down. A name is checked,
	// because it may be a command that was typed before our options.
	if line.isName {
		_, _, err = o.selectMasters(ctx, line)
	} else {
		err = o.readLogin()
	}
	if err != nil {
		return shell.Connection{}, err
	}
	if o.toSentinel == "" {
		return o.serverConnection(line.name(), target.String())
	}
	if target.Port == noPort {
		target.Port = o.sentinelPort(target.Host)
	}
	return shell.Connection{Address: target.String(), User: o.connection.User, Password: o.connection.Password}, nil
}

func (o *shellOptions) readLogin() (err error) {
	o.connection, err = o.reach.options(o.cmd)
	if err != nil {
		return &failure{statusUsage, err}
	}
	return nil
}

// noPort marks an address that was given without a port.
const noPort = -1

func parseShellTarget(c *cobra.Command) (syntax.Address, error) {
	for _, name := range []string{"server", "to-sentinel"} {
		if !c.Flags().Changed(name) {
			continue
		}
		address, err := syntax.ParseAddress(c.Flag(name).Value.String(), noPort)
		if err == nil && address.URL {
			err = errors.New("expected a host or host:port instead of a URL")
		}
		if err != nil {
			return address, fmt.Errorf("--%s: %w", name, err)
		}
		return address, nil
	}
	return syntax.Address{Port: noPort}, nil
}

// sentinelPort returns the port of the profile's Sentinel on host, or else of its first one.
func (o *shellOptions) sentinelPort(host string) int {
	port := o.reach.port
	for _, word := range slices.Backward(o.reach.addresses()) {
		address, err := syntax.ParseAddress(word, port)
		if err != nil {
			continue // a Unix socket
		}
		port = address.Port
		if strings.EqualFold(address.Host, host) {
			break
		}
	}
	return port
}

// serverConnection returns the connection to a server of master, which is "" if the line names none.
func (o *shellOptions) serverConnection(master, address string) (shell.Connection, error) {
	login, err := o.login(&o.session)
	if err != nil {
		return shell.Connection{}, &failure{statusUsage, err}
	}
	if login == nil && o.reach.config != "" && !o.cmd.Flags().Changed("user") {
		login = examine.ConfiguredLogin(daemon.CheckConfig(o.reach.config, nil).Config, master)
	}
	if login == nil {
		return shell.Connection{Address: address, User: o.connection.User, Password: o.connection.Password}, nil
	}
	return shell.Connection{Address: address, User: login.User, Password: login.Password}, nil
}

// discover queries the Sentinels for the master or, if host is not "", for the server on that host.
func (o *shellOptions) discover(ctx context.Context, line *shellLine, host string) (shell.Connection, error) {
	name, masters, err := o.selectMasters(ctx, line)
	if err != nil {
		return shell.Connection{}, err
	}
	if host != "" {
		address, err := shell.ServerOn(host, o.serversOf(ctx, masters))
		if err != nil {
			return shell.Connection{}, &failure{statusNotSo, fmt.Errorf("%s: %w", name, err)}
		}
		return o.serverConnection(name, address)
	}
	master := shell.Reachable(masters)
	connection, err := o.serverConnection(name, master.Address)
	if master.Master != name {
		o.cmd.PrintErrln(printable("Commands with a key go to its shard. All others, such as SCAN and FLUSHALL, go only to " + master.Master + "."))
		connection.Options = []string{"-c"}
	}
	return connection, err
}

// selectMasters returns the master that the line names, or the shards of its cluster.
func (o *shellOptions) selectMasters(ctx context.Context, line *shellLine) (string, []survey.Table, error) {
	err := o.open(ctx)
	if Status(err) == statusUnreachable {
		return "", nil, &failure{statusUnreachable, fmt.Errorf("%w; to reach a server anyway, give --server HOST:PORT and no master's name", err)}
	}
	if err != nil {
		return "", nil, err
	}
	// One Sentinel may have missed a failover, so the address is the one that most of them report.
	all, err := o.Survey(ctx, o.first, survey.Query{Only: o.reach.only})
	if err != nil {
		return "", nil, noSentinelError(err)
	}
	clusters, _ := o.Ask(ctx, o.first, "SENTINEL", "CLUSTERS") // Redis Sentinel has none
	monitored := shell.Monitored{Tables: all.Tables(), Clusters: survey.TextsOf(clusters)}
	masters, names := monitored.Masters(line.first), monitored.Names()
	switch {
	case masters != nil:
		line.isName = true
		return line.first, masters, nil
	case line.isName:
		return "", nil, o.unknownMaster(line.first)
	case len(monitored.Tables) == 0:
		return "", nil, &failure{statusNotSo, errors.New(o.first + " monitors no master")}
	case len(names) > 1:
		return "", nil, &failure{statusUsage, fmt.Errorf("the Sentinels monitor %d masters, so name one first, such as %s", len(names), names[0])}
	}
	return names[0], monitored.Masters(names[0]), nil
}

// serversOf returns the addresses of masters and of their replicas.
func (o *shellOptions) serversOf(ctx context.Context, masters []survey.Table) (addresses []string) {
	var names []string
	for _, m := range masters {
		names, addresses = append(names, m.Master), append(addresses, m.Address)
	}
	for _, m := range o.Sentinel(ctx, o.first, survey.Query{Masters: names, Deep: true, Explain: true}).Masters {
		addresses = append(addresses, survey.KnownReplicas(&m)...)
	}
	return addresses
}
