package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/ops/admin"
	"gosentinel/internal/ops/bootstrap"
	"gosentinel/internal/ops/hostplan"
)

// Options configure Run.
type Options struct {
	Dial                       Dialer
	Skip                       []string // hosts
	DryRun, Overwrite, Restart bool
	// Revert allows undoing changes that the directory has not seen, and Force a risk to data or to TLS.
	Revert, Force bool
	// Rotate and Retire name the secrets that get a new password, and those that lose their old ones.
	Rotate, Retire []string
	// Revoke is Retire for leaked passwords: it ignores who uses them, and closes the users' connections.
	Revoke  []string
	Timeout time.Duration // of each wait
	Print   func(line string)
	Report  Reporter // may be nil
	// Confirm returns an error if a running group must not be changed.
	Confirm func() error
}

// member is a host of the group that is not skipped.
type member struct {
	Host
	name   string
	before hostplan.State // at the check
	state  hostplan.State // at the last poll
	plan   Plan
	isDue  bool // it still needs its update
	// keepsNodes says that its updates keep the nodes that move to other hosts.
	keepsNodes bool
}

type run struct {
	Options
	dir     *bootstrap.Directory
	members []*member
	phase   string // the name of the current phase of the delivery
	// leaving has the removed hosts that respond, and unreachable the errors of the others.
	leaving     map[string]Host
	unreachable map[string]error
	sources     []*bootstrap.Source
	// updated are the members whose update has begun, in that order.
	updated   []*member
	hasServed bool // a server has been ready during this run
	// recreated are the lost shards that this run starts empty.
	recreated []string
	rotation  rotation
	lockout   lockout
	// revoked has the password files of Revoke, and beforeRetirement all password files as the run found them.
	revoked          []string
	beforeRetirement hostplan.Files
	// shortfalls describe what this run could not achieve, although it has continued.
	shortfalls []string
}

type phase struct {
	name string
	run  func(*run, context.Context) error
}

// preparation changes no host.
var preparation = []phase{
	{"connect", (*run).connect},
	{"derive the files", (*run).derive},
	{"compare revisions", (*run).compareRevisions},
	{"check the hosts", (*run).checkHosts},
	{"check the change", (*run).checkChange},
	{"check the clients", (*run).checkClients},
	{"check the shards", (*run).checkShards},
	{"plan the rotation", (*run).planRotation},
	{"check the proxies", (*run).checkRetirement},
	{"confirm", (*run).confirm},
}

// delivery starts the new hosts before it removes any, and removes a dead host before it restarts any.
// It releases nodes after the updates, because the rollback of an update cannot bring a node back.
var delivery = []phase{
	{"start hosts", (*run).startHosts},
	{"join nodes", (*run).joinNodes},
	{"remove hosts", (*run).removeHosts},
	{"update hosts", (*run).updateHosts},
	{"release nodes", (*run).releaseNodes},
	{"forget nodes", (*run).forgetNodes},
	{"spread masters", (*run).spreadMasters},
	{"verify", (*run).verify},
	{"rotate passwords", (*run).rotatePasswords},
	{"close connections", (*run).closeRevoked},
	{"lock out hosts", (*run).lockOutHosts},
	{"check local proxies", (*run).checkLocalProxies},
}

// Run brings the hosts of a group to the files in its directory.
//
// Rule: M-52.
func Run(ctx context.Context, dir *bootstrap.Directory, o Options) error {
	r := &run{Options: o, dir: dir, leaving: map[string]Host{}, unreachable: map[string]error{}}
	defer r.close()
	defer r.hideSteps()
	err := r.execute(ctx, preparation)
	if ctx.Err() != nil {
		return errors.New("interrupted. No host was changed")
	}
	if err != nil {
		return fmt.Errorf("%w. No host was changed", err)
	}
	if o.DryRun {
		return nil
	}
	clientSteps := r.clientSteps() // the delivery changes what they depend on
	err = r.deliver(ctx)
	if ctx.Err() != nil {
		return errors.New("interrupted. A host finishes the update that it has begun; repeat the command to continue")
	}
	if err != nil {
		return fmt.Errorf("%w. %sCorrect the cause, and repeat the command", err, r.undo(ctx, err))
	}
	r.hideSteps()
	if r.skipsHosts() {
		r.warn("skipped hosts keep their previous users and settings, and can become the master; run apply without --skip when they are back")
	}
	r.Print("Up to date and ready: " + strings.Join(r.names(), ", "))
	r.reportRotation()
	if r.recreated != nil {
		r.Print("To fill only the lost slots, run " + r.restoreStep() + ".")
	}
	for line := range strings.Lines(clientSteps) {
		r.Print(strings.TrimSuffix(line, "\n"))
	}
	if r.shortfalls != nil {
		return admin.Errorf(admin.Partial, "the hosts have the new files, but %s", strings.Join(r.shortfalls, "; and "))
	}
	return nil
}

// clientSteps returns what the application hosts need after this run, or "".
func (r *run) clientSteps() string {
	knowsProxies := slices.ContainsFunc(r.members, func(m *member) bool { return m.Files()[bootstrap.ProxyPassword] != nil })
	if r.isFirstRun() || !knowsProxies {
		return r.dir.ConnectionSteps()
	}
	addsHost := slices.ContainsFunc(r.members, func(m *member) bool { return m.plan.IsNew })
	if addsHost || len(r.dir.Removed()) > 0 {
		return r.dir.HostChangeSteps()
	}
	if r.changesEndpoint() && !r.dir.NoTLS {
		return r.dir.EndpointChangeSteps()
	}
	return ""
}

func (r *run) execute(ctx context.Context, phases []phase) error {
	for _, p := range phases {
		err := p.run(r, ctx)
		if err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
	}
	return nil
}

// deliver executes the delivery, and shows each phase.
func (r *run) deliver(ctx context.Context) error {
	for _, p := range delivery {
		r.phase = p.name
		r.showWait("")
		for _, m := range r.members {
			r.showIdle(m)
		}
		err := r.execute(ctx, []phase{p})
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *run) close() {
	for _, m := range r.members {
		m.Close()
	}
	for _, h := range r.leaving {
		h.Close()
	}
}

func (r *run) warn(text string) { r.Print("Warning: " + text + ".") }

func (r *run) skipsHosts() bool { return len(r.members) < len(r.dir.Hosts) }

func (r *run) names() (names []string) {
	for _, m := range r.members {
		names = append(names, m.name)
	}
	return names
}

// await polls all members until obstacle returns "", or a service exits.
func (r *run) await(ctx context.Context, obstacle func([]hostplan.State) string) error {
	// The test of the cluster bus can take seconds, so only a long wait repeats it.
	const busPeriod = 10 * time.Second
	testedAt, blocked := time.Now(), ""
	defer r.showWait("")
	err := poll(ctx, r.Timeout, func() (string, error) {
		var group []hostplan.State
		for _, m := range r.members {
			state, err := m.State()
			if err != nil {
				return "", err
			}
			m.state = state
			r.hasServed = r.hasServed || state.ServerReady
			// An update that is still due may be the repair.
			if state.Exit != "" && !m.isDue {
				return "", errors.New(m.name + ": " + state.Exit)
			}
			group = append(group, state)
		}
		reason := obstacle(group)
		if reason == "" {
			return "", nil
		}
		if time.Since(testedAt) > busPeriod {
			blocked, testedAt = r.blockedBus(), time.Now()
		}
		r.showWait(joinReasons(reason, blocked))
		return reason, nil
	})
	if errors.Is(err, errTimedOut) {
		return errors.New(joinReasons(joinReasons(err.Error(), r.blockedBus()), r.loggedWarnings()))
	}
	return err
}

var errTimedOut = errors.New("timed out")

// poll repeats check until it fails or returns no reason to wait.
func poll(ctx context.Context, timeout time.Duration, check func() (string, error)) error {
	const period = 500 * time.Millisecond
	deadline := time.Now().Add(timeout)
	for {
		reason, err := check()
		switch {
		case err != nil || reason == "":
			return err
		case time.Now().After(deadline):
			return fmt.Errorf("%w after %s: %s", errTimedOut, timeout, reason)
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(period):
		}
	}
}
