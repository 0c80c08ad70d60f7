package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"gosentinel/internal/survey"
	"gosentinel/internal/sys/redial"
	"gosentinel/internal/sys/tlsdiag"
	"gosentinel/internal/wire/reply"
)

// world is what tests put in the place of the real one.
type world struct {
	redial *redial.Dialer                                                       // only the supervisor has one
	dial   func(ctx context.Context, network, address string) (net.Conn, error) // nil = the network
	width  func(c *cobra.Command) int                                           // of the terminal, 0 = there is none
}

// session is one call of a sub-command that asks Sentinels.
type session struct {
	*survey.Asker
	cmd   *cobra.Command
	reach reach
	form  form
	first string    // the address of the Sentinel that answers
	begun time.Time // when open started to connect
	world *world

	connection survey.Options // of the Asker
	noSentinel error          // why no Sentinel could be queried
}

// handlesNoSentinel annotates a command that also runs if session.noSentinel is set.
const handlesNoSentinel = "handles-no-sentinel"

// Commands are the sub-commands that ask Sentinels.
//
// Rule: O-60.
func Commands() []*cobra.Command { return (&world{width: widthOf}).commands() }

func (w *world) commands() []*cobra.Command {
	return []*cobra.Command{w.status(), w.explain(), w.history(), w.events(), w.failover(), w.doctor(), w.config(), w.maintenance(), w.forget(), w.wait(),
		w.backup(), w.restore(), w.journal(), w.importData()}
}

// command completes a sub-command: with the flags that all of them have, and with
// run, which is called when a Sentinel has answered.
func (w *world) command(c *cobra.Command, run func(ctx context.Context, s *session, args []string) error) *cobra.Command {
	s := &session{cmd: c, world: w}
	c.Flags().SortFlags = false // help lists the command's own options before the shared ones
	s.reach.register(c)
	s.form.register(c)
	c.Long += statusHelp
	c.ValidArgsFunction = s.completeMasters
	if list := c.Annotations[completesFrom]; list != "" {
		completeTarget(c, s, list)
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		ctx, stop := signal.NotifyContext(c.Context(), syscall.SIGINT, syscall.SIGTERM)
		defer stop()
		if err := s.form.check(); err != nil {
			return &failure{statusUsage, err}
		}
		s.noSentinel = s.open(ctx)
		isTolerated := c.Annotations[handlesNoSentinel] != "" && Status(s.noSentinel) == statusNobody
		if s.noSentinel != nil && !isTolerated {
			return s.noSentinel
		}
		defer func() { s.Close() }() // run may replace the Asker
		err := run(ctx, s, args)
		var f *failure
		c.SilenceErrors = errors.As(err, &f) && f.why == nil
		return err
	}
	wrongUsage(c)
	return c
}

// open finds the first Sentinel that answers.
func (s *session) open(ctx context.Context) error {
	o, err := s.reach.options(s.cmd)
	if err != nil {
		return &failure{statusUsage, err}
	}
	o.Dial, o.Redial = s.world.dial, s.world.redial
	s.Asker, s.connection = survey.New(o), o
	s.begun = time.Now()
	deadline := s.begun.Add(s.connectTime())
	for {
		mayPass, err := s.findFirst(ctx)
		if err == nil {
			return nil
		}
		if !mayPass || time.Until(deadline) < drainRetry || !waitActive(ctx, drainRetry) {
			s.Close()
			return nobody(err)
		}
	}
}

// connectTime is how long open retries. Only failover --from does, because it runs unattended while
// the Sentinels may be restarting too.
func (s *session) connectTime() time.Duration {
	if s.cmd.Name() != "failover" || !s.cmd.Flags().Changed("from") {
		return 0
	}
	timeout, _ := s.cmd.Flags().GetDuration("timeout") // failover defines it
	return timeout
}

// findFirst tries each address once. mayPass says that the failure is not one of the login or of TLS.
func (s *session) findFirst(ctx context.Context) (mayPass bool, err error) {
	var refused []error
	fallback := ""
	for _, address := range s.reach.addresses() {
		_, err := s.Ask(ctx, address, "PING")
		if err == nil || survey.Code(err) == "NOPERM" {
			isUsable := len(s.reach.addresses()) == 1 || s.savesState(ctx, address)
			if isUsable {
				s.first = address
				return false, nil
			}
			fallback = cmp.Or(fallback, address)
			continue
		}
		mayPass = mayPass || survey.Code(err) == "" && tlsdiag.Of(err) == tlsdiag.None
		refused = append(refused, s.reach.withLoginAdvice(withTLSAdvice(err)))
	}
	if fallback != "" {
		s.first = fallback
		return false, nil
	}
	return mayPass, errors.Join(refused...)
}

// savesState is false for a Sentinel with a full disk, which replies to PING but can change nothing.
func (s *session) savesState(ctx context.Context, address string) bool {
	answer, err := s.Ask(ctx, address, "INFO")
	if err != nil {
		return survey.Code(err) == "NOPERM"
	}
	text, _ := answer.(string)
	return reply.InfoFields(text)["gosentinel_save_error"] == ""
}

// nobody is the end of a command that could ask nobody.
func nobody(why error) error {
	return &failure{statusNobody, fmt.Errorf("could not query any Sentinel: %w", why)}
}

// unknownMaster reports a name that the first Sentinel does not monitor.
func (s *session) unknownMaster(name string) error {
	return &failure{statusNotSo, fmt.Errorf("%s does not monitor a master named %q; list masters with '%s status --all'", s.first, name, s.cmd.Root().Name())}
}

// completionTimeout allows for a TLS login and a few queries at a round trip of 160 ms.
const completionTimeout = 2 * time.Second

// completeMasters gives the shell the names of masters, if a Sentinel tells them.
//
// Rule: O-60.
func (s *session) completeMasters(c *cobra.Command, _ []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
	ctx, stop := context.WithTimeout(context.Background(), completionTimeout)
	defer stop()
	if s.open(ctx) != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	defer s.Close()
	first := s.Sentinel(ctx, s.first, survey.Query{})
	names := make([]cobra.Completion, len(first.Masters))
	for i := range first.Masters {
		names[i] = first.Masters[i].Name
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}
