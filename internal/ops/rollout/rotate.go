package rollout

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/ops/bootstrap"
	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/ops/progress"
)

// allInternal stands for hostplan.InternalPasswords in Options.Rotate.
const allInternal = "internal"

// rotation has the steps that a run takes, by the name of the password file.
type rotation map[string][]hostplan.Step

func (p rotation) files() []string { return slices.Sorted(maps.Keys(p)) }

func (p rotation) hasSteps() bool {
	return slices.ContainsFunc(p.files(), func(name string) bool { return len(p[name]) > 0 })
}

// with returns the files that take a step.
func (p rotation) with(step hostplan.Step) []string {
	return slices.DeleteFunc(p.files(), func(name string) bool { return !slices.Contains(p[name], step) })
}

var allSteps = []hostplan.Step{hostplan.AcceptNew, hostplan.SendNew, hostplan.RetireOld}

// secretList returns the names of password files as --rotate takes them.
func secretList(files ...string) string {
	var names []string
	for _, file := range files {
		names = append(names, strings.TrimSuffix(file, ".pass"))
	}
	return strings.Join(names, ",")
}

// passwordFiles resolves the values of an option.
func (r *run) passwordFiles(option string, names []string) (files []string, err error) {
	known := r.dir.PasswordFiles()
	for _, name := range names {
		name = strings.TrimSpace(name)
		switch {
		case name == allInternal:
			files = append(files, hostplan.InternalPasswords...)
		case known[name+".pass"] != nil:
			files = append(files, name+".pass")
		case known[name] != nil:
			files = append(files, name)
		default:
			return nil, fmt.Errorf("%s: the group has no secret %q; use %s or any of %s", option, name, allInternal, secretList(known.Names()...))
		}
	}
	return files, nil
}

// delivered returns a file as each host has it.
func (r *run) delivered(name string) (files [][]byte) {
	for _, m := range r.members {
		files = append(files, m.Files()[name])
	}
	return files
}

// planRotation decides the steps for --rotate, --retire, --revoke and removals, and shows them.
//
// Rule: M-130.
func (r *run) planRotation(context.Context) error {
	rotated, rotateErr := r.passwordFiles("--rotate", r.Rotate)
	retired, retireErr := r.passwordFiles("--retire", r.Retire)
	revoked, revokeErr := r.passwordFiles("--revoke", r.Revoke)
	err := errors.Join(rotateErr, retireErr, revokeErr)
	if err != nil {
		return err
	}
	files := r.dir.PasswordFiles()
	r.rotation, r.revoked = rotation{}, revoked
	for _, name := range rotated {
		r.rotation[name] = hostplan.RemainingSteps(name, files[name], r.delivered(name))
	}
	for _, name := range slices.Concat(retired, revoked) {
		switch {
		case hostplan.IsInternal(name):
			return fmt.Errorf("--retire and --revoke are only for passwords that clients hold; --rotate %s also retires the old password", secretList(name))
		case slices.Contains(rotated, name):
			return fmt.Errorf("the clients of %s need the new password before the old one is retired, so rotate and retire it in separate runs", secretList(name))
		case !hostplan.CanRetire(files[name], r.delivered(name)):
			return fmt.Errorf("not every host has completed the change to the new password of %s; first run %s", secretList(name), r.rotateCommand(name))
		case len(hostplan.Passwords(files[name])) > 1:
			r.rotation[name] = []hostplan.Step{hostplan.RetireOld}
		default:
			r.rotation[name] = nil
		}
	}
	err = r.checkRotation()
	if err != nil {
		return err
	}
	err = r.planLockout()
	if err != nil {
		return err
	}
	r.resumeRotations()
	r.showRotation(r.rotation)
	r.showRotation(r.lockout.again)
	r.showRevocation()
	return nil
}

func (r *run) showRotation(p rotation) {
	for _, step := range allSteps {
		names := p.with(step)
		if len(names) > 0 {
			r.Print(fmt.Sprintf("Then, on every host: %s of %s", step, secretList(names...)))
		}
	}
}

func (r *run) showRevocation() {
	for _, name := range r.revoked {
		r.Print("Then, on every host: close the connections of " + secretList(name))
		if r.rotation[name] == nil {
			r.warn(secretList(name) + " has only one password, which stays valid. If that one has leaked, first run " + r.rotateCommand(name))
		}
	}
}

func (r *run) rotateCommand(files ...string) string {
	return r.dir.ApplyCommand("--rotate " + secretList(files...))
}

func (r *run) checkRotation() error {
	for _, name := range r.rotation.files() {
		err := r.canRotate(name)
		if err != nil {
			return err
		}
	}
	return nil
}

// canRotate returns the reason why this run cannot change a password file.
func (r *run) canRotate(name string) error {
	if r.skipsHosts() {
		return errors.New("passwords cannot be rotated or retired while a host is skipped, because it would keep the old ones and be locked out. " +
			"Wait until that host is back, or remove it from the group with init --remove")
	}
	for _, m := range r.members {
		_, err := m.CheckPasswords(nil)
		if err != nil {
			return fmt.Errorf("%w. A rotation needs this release of gosentinel on every host", err)
		}
	}
	return r.dir.Files[r.dir.Servers()[0]].CheckRotation(name)
}

// resumeRotations adds the steps that an interrupted run has left, and names the old passwords that still work after this run.
func (r *run) resumeRotations() {
	files := r.dir.PasswordFiles()
	for _, name := range files.Names() {
		_, isPlanned := r.rotation[name]
		stage := hostplan.StageOf(files[name])
		if isPlanned || stage == hostplan.Settled {
			continue
		}
		if stage == hostplan.Sent && !hostplan.IsInternal(name) {
			r.warn("the old password of " + secretList(name) + " still works. When no client uses it, run " + r.retireCommand(name))
			continue
		}
		err := r.canRotate(name)
		if err != nil {
			r.warn(fmt.Sprintf("the rotation of %s stays unfinished: %v", secretList(name), err))
			continue
		}
		r.rotation[name] = hostplan.RemainingSteps(name, files[name], r.delivered(name))
	}
}

func (r *run) retireCommand(name string) string {
	return r.dir.ApplyCommand("--retire " + secretList(name))
}

func (r *run) rotatePasswords(ctx context.Context) error { return r.rotate(ctx, r.rotation) }

// rotate takes the steps of a rotation. Every host must be a member, and must have the directory's files.
// The directory gets a step only when all hosts use the previous one, so any run may deliver what it finds there.
//
// Rule: M-131.
func (r *run) rotate(ctx context.Context, p rotation) error {
	if len(p) == 0 {
		return nil
	}
	err := r.awaitPasswords(ctx)
	if err != nil {
		return err
	}
	for _, step := range allSteps {
		names := p.with(step)
		if len(names) == 0 {
			continue
		}
		r.Print(fmt.Sprintf("Rotating %s: %s", secretList(names...), step))
		err = r.redeliver(ctx, func() error { return r.dir.Rotate(step, names) })
		if err != nil {
			return fmt.Errorf("%s: %w", step, err)
		}
	}
	return nil
}

// redeliver follows a completed delivery with a change of the directory that needs no restart.
func (r *run) redeliver(ctx context.Context, change func() error) error {
	err := r.beginDelivery()
	if err != nil {
		return err
	}
	err = change()
	if err != nil {
		return err
	}
	// Only these files differ from the hosts', so nothing can conflict. Without git, the revision is made anyway.
	_, _ = r.dir.Revise(r.names(), r.sources, time.Now())
	for _, m := range r.members {
		r.show(m.name, progress.Step{Action: "checking the files"})
		m.before = m.state
		m.plan, err = m.Check(r.update(m))
		if err != nil {
			return err
		}
		if m.plan.Restarts.Any() {
			return errors.New(m.name + " needs a restart, which a rotation does not perform")
		}
		m.isDue = true
		r.showIdle(m)
	}
	err = r.dir.Record(r.names())
	if err != nil {
		return err
	}
	err = r.updateHosts(ctx)
	if err != nil {
		return err
	}
	return r.awaitPasswords(ctx)
}

// updatedHost is a connection whose host has received other files since it began.
type updatedHost struct {
	Host
	files hostplan.Files
}

func (h updatedHost) Files() hostplan.Files { return h.files }

// beginDelivery makes a completed delivery the start of the next, and keeps the hosts locked. A rollback
// then undoes only one step; more would lock out the hosts that keep it.
func (r *run) beginDelivery() error {
	r.Restart, r.updated, r.sources = false, nil, nil
	for _, m := range r.members {
		files := r.dir.Delivery(m.name)
		source, err := bootstrap.ReadSource(files, r.dir.Name)
		if err != nil {
			return err
		}
		m.Host, m.plan = updatedHost{m.Host, files}, Plan{}
		r.sources = append(r.sources, source)
	}
	return nil
}

// awaitPasswords waits until every host is ready, and its running programs use their password files.
func (r *run) awaitPasswords(ctx context.Context) error {
	const patience = 30 * time.Second // a ready program reloads a file within three seconds
	const action = "testing the passwords"
	err := r.await(ctx, hostplan.FirstProblem)
	if err != nil {
		return err
	}
	for _, m := range r.members {
		r.show(m.name, progress.Step{Action: action})
		err = poll(ctx, min(r.Timeout, patience), func() (string, error) {
			reason, err := m.CheckPasswords(r.rotation.files())
			r.show(m.name, progress.Step{Action: action, Wait: reason})
			return reason, err
		})
		if err != nil {
			return fmt.Errorf("%s: %w", m.name, err)
		}
		r.showIdle(m)
	}
	return context.Cause(ctx)
}

// reportRotation says what the rotation has achieved, and what the operator does next.
func (r *run) reportRotation() {
	var complete []string
	files := r.dir.PasswordFiles()
	for _, name := range r.rotation.files() {
		if hostplan.StageOf(files[name]) == hostplan.Settled {
			complete = append(complete, name)
			continue
		}
		r.Print(r.dir.HandOut(name))
		r.Print("The old password works until you run: " + r.retireCommand(name))
	}
	if complete != nil {
		r.Print("The hosts accept only the current password of " + secretList(complete...) + ".")
	}
}
