package rollout

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"gosentinel/internal/ops/hostplan"
)

// This file keeps out a removed host whose services apply cannot disable. Such a host stays in the directory's
// list of removals until the group rejects all its internal passwords, so any later run completes the work.
//
// Rule: M-132.

// lockout is the plan for those hosts.
type lockout struct {
	hosts []string
	// again has the files with an earlier, unfinished rotation. The hosts may know its new password too.
	again rotation
}

// planLockout adds the internal passwords to r.rotation.
func (r *run) planLockout() error {
	// A run that skips a member removes no host, and a group that has never run has nothing to protect.
	if r.skipsHosts() || r.isFirstRun() {
		return nil
	}
	hosts := slices.DeleteFunc(r.dir.Removed(), func(name string) bool { return r.leaving[name] != nil })
	if len(hosts) == 0 {
		return nil
	}
	r.lockout = lockout{hosts: hosts, again: rotation{}}
	files := r.dir.PasswordFiles()
	for _, name := range hostplan.InternalPasswords {
		err := r.canRotate(name)
		if err != nil && !r.Force {
			return fmt.Errorf("only new passwords keep %s out of the group, but %w. If it will never start again, add --force", strings.Join(hosts, ", "), err)
		}
		if err != nil {
			r.warn(fmt.Sprintf("%s must never start again, because %v", strings.Join(hosts, ", "), err))
			continue
		}
		r.rotation[name] = hostplan.RemainingSteps(name, files[name], r.delivered(name))
		if !slices.Equal(r.rotation[name], allSteps) {
			r.lockout.again[name] = allSteps
		}
	}
	return nil
}

// lockOutHosts completes the removals after rotatePasswords.
func (r *run) lockOutHosts(ctx context.Context) error {
	if r.lockout.hosts == nil {
		return nil
	}
	err := r.rotate(ctx, r.lockout.again)
	if err != nil {
		return err
	}
	// A host that has returned during the rotation keeps its connections, so this fails. The next run stops that host.
	for _, name := range r.lockout.hosts {
		err = r.forget(name)
		if err != nil {
			return err
		}
	}
	return r.redeliver(ctx, func() error {
		for _, name := range r.lockout.hosts {
			err := r.dir.Retire(name)
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// removalStep describes a removal for the plan.
func (r *run) removalStep(name string) string {
	if r.leaving[name] != nil {
		return "stop and disable its services, and remove it from the group"
	}
	cause := "it is skipped"
	if r.unreachable[name] != nil {
		cause = r.unreachable[name].Error()
	}
	if r.isFirstRun() {
		return "remove it from the group"
	}
	return "remove it from the group, and rotate the internal passwords so that it cannot rejoin. Its services stay enabled (" + cause + ")"
}
