package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/bootstrap"
	"gosentinel/internal/hostplan"
)

// Options configure Run.
type Options struct {
	SSH                        []string // the command and its options
	Skip                       []string // hosts
	DryRun, Overwrite, Restart bool
	Timeout                    time.Duration // of each wait
	Print                      func(line string)
	// Confirm returns an error if a running group must not be changed.
	Confirm func() error
}

type run struct {
	Options
	dir   *bootstrap.Directory
	hosts []string // without the skipped ones
	// todo has the result of the check for each host that still needs work.
	todo map[string]response
}

// Run brings the hosts of a group to the files in its directory.
//
// Rule: M-52.
func Run(ctx context.Context, dir *bootstrap.Directory, o Options) error {
	r := &run{Options: o, dir: dir, todo: map[string]response{}}
	r.hosts = slices.DeleteFunc(slices.Clone(dir.Hosts), func(host string) bool { return slices.Contains(o.Skip, host) })
	err := r.prepare(ctx)
	if err != nil {
		return fmt.Errorf("%w. No host was changed", err)
	}
	if o.DryRun {
		return nil
	}
	err = r.deliver(ctx)
	if err != nil {
		return fmt.Errorf("%w. Correct that, and repeat the command to continue", err)
	}
	r.Print("Up to date and ready: " + strings.Join(r.hosts, ", "))
	return nil
}

// prepare checks every host and shows the plan. It takes them one at a time, because ssh may prompt.
func (r *run) prepare(ctx context.Context) error {
	if len(r.hosts) == 0 {
		return errors.New("every host is skipped")
	}
	var refusals []error
	disturbs := len(r.dir.Removed()) > 0
	for _, host := range r.hosts {
		checked, err := r.send(ctx, host, request{Action: actionCheck, Files: r.files(host)})
		if errors.Is(err, errUnreachable) {
			return fmt.Errorf("%w. To continue without this host, add --skip %s", err, host)
		}
		if err != nil {
			return err
		}
		steps := checked.steps()
		if len(steps) == 0 && len(r.dir.Removed()) == 0 {
			r.Print(host + ": no change")
			continue
		}
		r.Print(host + ":")
		for _, step := range steps {
			r.Print("  " + step)
		}
		r.todo[host] = checked
		disturbs = disturbs || !checked.Plan.IsNew
		refusals = append(refusals, r.refusal(checked))
	}
	for _, host := range r.dir.Removed() {
		r.Print(host + ": stop and disable its services, and remove it from the group")
	}
	err := cmp.Or(refusals...)
	if err != nil || r.DryRun || !disturbs {
		return err
	}
	return r.Confirm()
}

// files adds the certificate and the host's own files to the manifest, which then covers all that is delivered.
func (r *run) files(host string) hostplan.Files {
	files := maps.Clone(r.dir.Files[host])
	manifest, _ := files.Manifest() // it has just been written
	files.Seal(manifest.Converted)
	return files
}

func (c response) steps() (steps []string) {
	switch {
	case c.Plan.IsNew:
		steps = []string{"install the files"}
	case c.Plan.Writes && len(c.Plan.Changes) == 0:
		steps = []string{"record its files"}
	default:
		steps = c.Plan.Changes
	}
	for _, name := range c.Plan.Edited {
		steps = append(steps, "discard the edit of "+name+" that was made on the host")
	}
	if c.Plan.Restarts.Server {
		steps = append(steps, strings.TrimSuffix("restart the server for "+strings.Join(c.Plan.Settings, ", "), " for "))
	}
	if c.Plan.Restarts.Sentinel {
		steps = append(steps, "restart the Sentinel and the proxy, whose clients must reconnect")
	}
	if !c.State.ServerRuns || !c.State.SentinelRuns {
		steps = append(steps, "start the services")
	}
	return steps
}

func (r *run) refusal(c response) error {
	interrupts := c.Plan.Restarts.Any() && c.State.ServerReady
	switch {
	case len(c.Plan.Edited) > 0 && !r.Overwrite:
		return fmt.Errorf("%s: edited on the host: %s. Copy the edit into the group's directory, or add --overwrite to discard it", c.State.Host, strings.Join(c.Plan.Edited, ", "))
	case interrupts && len(r.hosts) < len(r.dir.Hosts):
		return fmt.Errorf("%s: a restart is not safe while a host is skipped", c.State.Host)
	case interrupts && len(r.hosts) < bootstrap.ToleratesLoss && !r.Restart:
		return fmt.Errorf("%s: a restart interrupts a group with fewer than three hosts; add --restart to accept that", c.State.Host)
	}
	return nil
}

// deliver starts the new hosts before it removes any, and removes a dead host before it restarts any.
func (r *run) deliver(ctx context.Context) error {
	err := r.dropUnusedHosts(ctx)
	if err != nil {
		return err
	}
	for _, host := range r.hosts {
		checked, isDue := r.todo[host]
		if !isDue || checked.Plan.Restarts.Any() || checked.State.ServerReady {
			continue
		}
		err := r.install(ctx, host)
		if err != nil {
			return err
		}
	}
	for _, host := range r.dir.Removed() {
		err := r.retire(ctx, host)
		if err != nil {
			return err
		}
	}
	for len(r.todo) > 0 {
		var next hostplan.State
		err := r.await(ctx, func(group []hostplan.State) string {
			due := slices.DeleteFunc(slices.Clone(group), func(s hostplan.State) bool { return r.todo[s.Host].Version == 0 })
			next = slices.MinFunc(due, func(a, b hostplan.State) int { return cmp.Compare(a.Rank(), b.Rank()) })
			return next.Obstacle(r.todo[next.Host].Plan.Restarts, group)
		})
		if err == nil {
			err = r.install(ctx, next.Host)
		}
		if err != nil {
			return err
		}
	}
	return r.await(ctx, hostplan.FirstProblem)
}

// dropUnusedHosts handles hosts that were removed before the group's first start, such as a mistyped
// one. The new group would wait for them.
func (r *run) dropUnusedHosts(ctx context.Context) error {
	hasRun := slices.ContainsFunc(r.dir.Hosts, func(host string) bool { return !r.todo[host].Plan.IsNew })
	if hasRun {
		return nil
	}
	for _, host := range r.dir.Removed() {
		if slices.Contains(r.Skip, host) {
			continue
		}
		answer, err := r.send(ctx, host, request{Action: actionState})
		if err != nil {
			return fmt.Errorf("%w. If the group has never run there, add --skip %s", err, host)
		}
		if !answer.Plan.IsNew {
			return nil // the group is moving to new hosts
		}
	}
	for _, host := range r.dir.Removed() {
		err := r.dir.Retire(host)
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *run) install(ctx context.Context, host string) error {
	r.Print("Updating " + host + "...")
	_, err := r.send(ctx, host, request{Action: actionInstall, Files: r.files(host), Restarts: r.todo[host].Plan.Restarts})
	delete(r.todo, host)
	return err
}

func (r *run) retire(ctx context.Context, host string) error {
	if len(r.hosts) < len(r.dir.Hosts) {
		return errors.New("a removal is not safe while a remaining host is skipped")
	}
	err := r.await(ctx, hostplan.FirstProblem)
	if err != nil {
		return err
	}
	r.Print("Removing " + host + "; the Sentinels forget it after 30 seconds...")
	if !slices.Contains(r.Skip, host) {
		_, err = r.send(ctx, host, request{Action: actionStop})
	}
	if errors.Is(err, errUnreachable) {
		r.Print(fmt.Sprintf("Warning: %v. If that host starts again, it rejoins the group.", err))
	} else if err != nil {
		return fmt.Errorf("%w. If its services are not running, add --skip %s", err, host)
	}
	address := func(port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }
	_, err = r.send(ctx, r.hosts[0], request{Action: actionForget, Server: address(r.dir.ServerPort), Sentinel: address(r.dir.SentinelPort), MoreRemovals: len(r.dir.Removed()) > 1})
	if err != nil {
		return err
	}
	for _, other := range r.hosts { // their lists of hosts change
		r.todo[other] = response{Version: protocolVersion, Plan: r.todo[other].Plan}
	}
	return r.dir.Retire(host)
}

// await polls all hosts until obstacle returns "".
func (r *run) await(ctx context.Context, obstacle func([]hostplan.State) string) error {
	const reportPeriod = 10 * time.Second
	reportedAt := time.Now()
	return poll(ctx, r.Timeout, func() (string, error) {
		var group []hostplan.State
		for _, host := range r.hosts {
			answer, err := r.send(ctx, host, request{Action: actionState})
			if err != nil {
				return "", err
			}
			group = append(group, answer.State)
		}
		reason := obstacle(group)
		if reason != "" && time.Since(reportedAt) > reportPeriod {
			reportedAt = time.Now()
			r.Print("Waiting, because " + reason)
		}
		return reason, nil
	})
}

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
			return fmt.Errorf("timed out after %s: %s", timeout, reason)
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(period):
		}
	}
}
