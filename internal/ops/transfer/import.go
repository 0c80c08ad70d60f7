package transfer

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/wire/syntax"
)

// importLease is the longest maintenance that the Sentinels allow.
const importLease = 24 * time.Hour

// ImportState is the result of a step of an import.
type ImportState string

// The states of an import.
const (
	Planned   ImportState = "planned"
	Following ImportState = "following"
	Finished  ImportState = "finished"
	Aborted   ImportState = "aborted"
)

// Import describes an import.
type Import struct {
	Master   string      `json:"master"`
	Source   string      `json:"source"`
	State    ImportState `json:"state"`
	Keys     int64       `json:"keys"`
	LagBytes int64       `json:"lag_bytes"`
	// Undo are the commands that make the servers in Fenced accept writes again.
	Undo   []string `json:"undo,omitempty"`
	Fenced []string `json:"fenced,omitempty"`
	// IsFenceKept says that the source's supervisors keep the fence through restarts, and lift it together.
	IsFenceKept bool `json:"fence_kept,omitempty"`
	// IsGroupFenced says that the group itself refuses writes, as the source of an earlier import.
	IsGroupFenced bool `json:"group_fenced,omitempty"`
}

// Importer runs one step of an import.
type Importer struct {
	Result Import

	*Group
	options Source
	source  *server
	marks   marks
}

// Import calls Importer.Start, Importer.Finish or Importer.Abort.
func (g *Group) Import(ctx context.Context, o Source, step func(*Importer, context.Context) error) (Import, error) {
	i := &Importer{Group: g, options: o, source: newServer(o.Address, o.Login), Result: Import{Master: g.Name, Source: o.Address, State: Planned}}
	defer i.source.client.Close()
	g.upstream = i.source
	err := g.requireAll(ctx)
	if err == nil {
		i.marks, err = g.readMarks(ctx)
	}
	if err != nil {
		return i.Result, err
	}
	err = step(i, ctx)
	i.Result.Keys, _ = g.master().keys()
	return i.Result, err
}

// Start makes the group follow the source, and returns when it has caught up. It can be repeated.
//
// Rule: M-43.
func (i *Importer) Start(ctx context.Context) error {
	ca, local, err := i.checkStart(ctx)
	if errors.Is(err, errOtherHistory) {
		return err // replication may have changed the data
	}
	if err != nil {
		return unchanged(err)
	}
	i.reportSettings(ctx)
	ours, _ := i.master().keys()
	theirs, _ := i.source.keys()
	err = i.Confirm(fmt.Sprintf("This replaces the %s of %s with the %s of %s, without a backup. Until --finish or --abort, %s serves no clients and does not fail over.",
		plural.Count(int(ours), "key"), i.Name, plural.Count(int(theirs), "key"), i.source.address, i.Name))
	if err != nil {
		return err
	}
	if local != nil {
		err = i.moveMasterTo(ctx, local.address)
	}
	if err == nil {
		i.marks, err = i.readMarks(ctx)
	}
	if err != nil {
		return unchanged(err)
	}
	isFirstAttempt, syncs := len(i.marks) == 0, i.source.info["sync_full"]
	err = inOrder(
		func() error { return i.followSource(ctx, ca, local) },
		func() error { return i.catchUp(ctx) },
		func() error { return i.recordOrigin(ctx) },
	)
	// The source has sent nothing, so the group can serve its own data again.
	if isFirstAttempt && errors.Is(err, errNotReplicating) && i.source.info["sync_full"] == syncs {
		endErr := i.end(ctx, func(context.Context) {})
		if endErr == nil {
			return unchanged(fmt.Errorf("the master %s cannot replicate from %s; its log has the cause", i.master().address, i.source.address))
		}
	}
	if err != nil {
		return fmt.Errorf("%w. The import is incomplete: repeat the command to continue, or add --abort", err)
	}
	i.Result.State = Following
	return nil
}

func (i *Importer) recordOrigin(ctx context.Context) error {
	shared, copied := i.marks.shared(), i.master().position()
	shared.Origin.ReplID, shared.Origin.Offset = copied.replID, copied.offset
	return i.writeMarks(ctx, i.marks, shared)
}

func (i *Importer) checkStart(ctx context.Context) (ca *x509.Certificate, local *localServer, err error) {
	if i.isComplete() {
		return nil, nil, errors.New("the group already has the source's last write; add --finish")
	}
	err = i.checkSource(ctx, i.source, i.options)
	if err == nil {
		err = i.checkReplaceable(ctx, i.source.needs(ctx))
	}
	if err == nil {
		ca, err = i.source.checkReplication(ctx)
	}
	if err != nil {
		return nil, nil, err
	}
	err = i.checkApplied(ctx)
	if !i.options.Replace {
		err = cmp.Or(err, i.checkHistory())
	}
	if err != nil {
		return nil, nil, err
	}
	// A master that serves again after an interrupted import may have accepted writes.
	resumes := len(i.marks) > 0 && !i.master().isMaster()
	for _, s := range i.servers {
		keys, _ := s.keys()
		if keys > 0 && !resumes && !i.options.Replace {
			return nil, nil, fmt.Errorf("%s has %s; add --replace to discard them", i.Name, plural.Count(int(keys), "key"))
		}
	}
	// The master needs the CA as a file, and reaches a loopback address only on its own host.
	isOutOfReach := i.source.isLoopback(ctx) && !i.master().hasLocalIP()
	if ca != nil || isOutOfReach {
		local, err = findLocal(ctx, i.servers)
	}
	if err != nil && isOutOfReach {
		err = fmt.Errorf("the group cannot reach the loopback address %s; give another address, or %w", i.source.address, err)
	}
	return ca, local, err
}

func (i *Importer) followSource(ctx context.Context, ca *x509.Certificate, local *localServer) error {
	master := i.master()
	shared := mark{Source: i.marks.shared().Source, Origin: origin{RunID: i.source.info["run_id"]}, MaintenanceEnd: i.marks.shared().MaintenanceEnd}
	if len(i.marks) == 0 {
		shared.MaintenanceEnd = i.operatorMaintenance(ctx)
	}
	err := i.writeMarks(ctx, i.marks, shared)
	if err == nil {
		err = i.suspendFailover(ctx, importLease)
	}
	if err == nil {
		err = i.restoreSettings(ctx, i.servers[1:]) // one of them may have been the master of an earlier attempt
	}
	if err != nil {
		return err
	}
	source := i.options
	source.Login, err = i.createSourceUser(ctx)
	if err != nil {
		return err
	}
	settings, err := i.loginSettings(ctx, source, ca, local)
	if err != nil {
		return err
	}
	saved := i.marks[master]
	unsaved := slices.DeleteFunc(slices.Clone(settings), func(s setting) bool {
		return slices.ContainsFunc(saved.Own, func(own setting) bool { return own[0] == s[0] })
	})
	present, err := master.present(ctx, unsaved)
	if err != nil {
		return err
	}
	saved.Own = append(saved.Own, present...)
	i.marks[master] = saved
	return inOrder(
		func() error { return i.writeMarks(ctx, i.marks, i.marks.shared()) },
		func() error { return master.configure(ctx, settings) },
		func() error { return master.follow(ctx, i.source.address) },
		func() error { return i.announce(ctx) },
	)
}

// inOrder stops at the first step that fails.
func inOrder(steps ...func() error) error {
	for _, step := range steps {
		err := step()
		if err != nil {
			return err
		}
	}
	return nil
}

func (i *Importer) restoreSettings(ctx context.Context, servers []*server) error {
	for _, s := range servers {
		own := slices.Clone(i.marks[s].Own)
		slices.Reverse(own)
		err := s.configure(ctx, own)
		if err != nil {
			return err
		}
	}
	return nil
}

// catchUp waits for the full syncs, and then for what the source has written during them.
func (i *Importer) catchUp(ctx context.Context) error {
	// The source's own replicas may each need a full sync too.
	maxSyncs := i.source.info.Number("sync_full") + i.source.info.Number("connected_slaves") + maxAttempts
	for range 2 {
		offset := i.source.position().offset
		err := i.awaitServers(ctx, i.servers, func() (position, error) {
			err := i.source.refresh(ctx)
			if i.source.info.Number("sync_full") > maxSyncs {
				err = fmt.Errorf("%s %w", i.master().address, errSyncLoop) // too quickly for a poll of the master to see it
			}
			// A source takes a new replication ID for its first replica.
			now := i.source.position()
			return position{now.replID, min(now.offset, offset)}, cmp.Or(err, i.checkHistory(), i.checkApplied(ctx))
		})
		if err != nil {
			return i.disconnect(ctx, err)
		}
	}
	i.Result.LagBytes = max(0, i.source.position().offset-i.master().position().offset)
	return nil
}

// Finish stops writes on the source, waits for its last byte and opens the group. It can be repeated.
//
// Rule: M-43.
func (i *Importer) Finish(ctx context.Context) error {
	if len(i.marks) == 0 {
		return errors.New("no import is in progress; start one with the same command without --finish")
	}
	complete := i.isComplete()
	if !complete {
		err := inOrder(func() error { return i.checkSource(ctx, i.source, i.options) }, i.checkHistory,
			func() error { return i.checkApplied(ctx) }, func() error { return i.checkRoom(ctx) })
		if err != nil {
			return err
		}
		if !i.master().isLinked() || i.master().position().replID != i.source.position().replID {
			return fmt.Errorf("%s is not following %s; run the command without --finish to continue, or with --abort", i.Name, i.source.address)
		}
	}
	began := i.marks.shared().Origin.RunID
	if !complete && began != "" && began != i.source.info["run_id"] {
		i.Notice("Warning: the source has restarted from a snapshot since the import began. The group lacks any later writes too.")
	}
	plan := "This makes " + i.source.address + " refuse writes, and opens " + i.Name + " with its data."
	if i.options.LeaveWritable {
		plan = "This opens " + i.Name + ". Later writes to " + i.source.address + " are not copied."
	}
	err := i.Confirm(plan)
	if err != nil {
		return err
	}
	if !complete {
		err = i.drainSource(ctx)
	}
	if err == nil {
		err = i.end(ctx, i.completeFence)
	}
	if err != nil {
		return fmt.Errorf("%w. The import is incomplete: repeat the command with --finish to continue, or with --abort", err)
	}
	i.Result.State = Finished
	return nil
}

// isComplete reports whether the group has the source's last write. If the master has restarted
// before the group was opened, its file may lack that write.
func (i *Importer) isComplete() bool {
	return i.marks[i.master()].Complete || i.wasOpened()
}

// wasOpened reports whether a server has been promoted from the complete copy, and may have accepted writes.
func (i *Importer) wasOpened() bool {
	shared := i.marks.shared()
	continues := func(s *server) bool { return s.isMaster() || s.info["master_replid2"] == shared.ReplID }
	return shared.Complete && slices.ContainsFunc(i.servers, continues)
}

func (i *Importer) drainSource(ctx context.Context) error {
	shared := i.marks.shared()
	err := i.suspendFailover(ctx, importLease)
	if err == nil {
		err = i.catchUp(ctx)
	}
	if err == nil && shared.Source == nil && !i.options.LeaveWritable {
		shared.Source, err = i.source.present(ctx, fence)
	}
	if err == nil {
		err = i.writeMarks(ctx, i.marks, shared)
	}
	if err == nil && !i.options.LeaveWritable {
		i.Notice("Stopping writes on the source. To undo that, run there: " + strings.Join(undoCommands(shared.Source), "; "))
		err = i.source.configure(ctx, fence)
	}
	if err == nil {
		err = i.source.refresh(ctx)
	}
	if err != nil {
		return err
	}
	if !i.source.isMaster() {
		return errors.New("the source has failed over")
	}
	for _, s := range i.servers {
		err = s.awaitPosition(ctx, i.source.position(), stallLimit)
		if err != nil {
			return fmt.Errorf("%s lacks the source's last write: %w", s.address, err)
		}
	}
	err = cmp.Or(i.checkHistory(), i.checkApplied(ctx))
	if err != nil {
		return err
	}
	shared.Complete, shared.ReplID = true, i.source.position().replID
	i.Result.LagBytes = 0
	return i.writeMarks(ctx, i.marks, shared)
}

// Abort opens the group with the data that it has, and lets the source accept writes again.
//
// Rule: M-43.
func (i *Importer) Abort(ctx context.Context) error {
	shared := i.marks.shared()
	switch {
	case len(i.marks) == 0:
		return i.abortWithoutMarks(ctx)
	case i.wasOpened():
		return errors.New("the group has already been opened, and may have accepted writes; use --finish")
	}
	err := i.Confirm("This stops following " + i.source.address + ". " + i.Name + " keeps the copy that it has loaded, or else its previous data.")
	if err != nil {
		return err
	}
	shared.Complete = false // the source is about to accept writes again
	err = i.writeMarks(ctx, i.marks, shared)
	if err == nil {
		refusal := i.source.configure(ctx, shared.Source)
		if refusal != nil {
			i.fallShort(fmt.Sprintf("the source may still refuse writes (%v). Run there: %s", refusal, strings.Join(undoCommands(shared.Source), "; ")))
		}
		err = i.end(ctx, func(context.Context) {})
	}
	if err != nil {
		return fmt.Errorf("%w. Repeat the command with --abort to continue", err)
	}
	i.Result.State = Aborted
	return nil
}

// abortWithoutMarks handles a restart of all servers, which erases the marks but not the Sentinels' maintenance mode.
func (i *Importer) abortWithoutMarks(ctx context.Context) error {
	status, err := i.sentinelFields(ctx, "MAINTENANCE")
	switch {
	case err != nil:
		return err
	case status["maintenance"] != "yes":
		return errors.New("no import is in progress")
	case slices.ContainsFunc(i.servers, (*server).isMaster):
		// The maintenance may be the operator's, and an earlier import may have finished.
		return errors.New("no import is in progress, and the group has a master. If an interrupted import has left maintenance mode on, run: gosentinel maintenance off " +
			syntax.ShellWord(i.Name) + i.CommandOptions)
	}
	err = i.Confirm("No server has a record of an import, as after a restart of all servers. This ends maintenance mode, so that " + i.Name +
		" serves the data that it has loaded, which may lack the source's latest writes.")
	if err != nil {
		return err
	}
	err = inOrder(func() error { return i.resumeFailover(ctx) }, func() error { return i.awaitServing(ctx) })
	if err != nil {
		return fmt.Errorf("%w. Run 'gosentinel status' to see what the group is waiting for", err)
	}
	i.removeLoginFiles(ctx)
	before, _ := i.source.present(ctx, fence) // a source that has been shut down needs nothing
	if slices.Equal(before, fence) {
		i.fallShort("the source still refuses writes, and its earlier settings are unknown. Unless the applications have moved to the group, run there: " + strings.Join(undoCommands(before), "; "))
	}
	i.Result.State = Aborted
	return nil
}

// end opens the group. It calls opened before it removes the marks, so that a repeated command does too.
func (i *Importer) end(ctx context.Context, opened func(context.Context)) error {
	promote, reopen := i.promote, i.reopen
	// If the master has restarted since it was opened, the Sentinels know which server has its writes.
	if i.wasOpened() {
		promote, reopen = i.resumeFailover, i.awaitServing
	}
	users := i.sourceUsers(ctx)
	// The master must not reconnect to the source under its own address, so it is promoted first.
	err := inOrder(
		func() error { return promote(ctx) },
		func() error { return i.restoreSettings(ctx, i.servers) },
		func() error { return reopen(ctx) },
	)
	if err != nil {
		return err
	}
	i.continueMaintenance(ctx, i.marks.shared().MaintenanceEnd)
	opened(ctx)
	i.deleteSourceUsers(ctx, users)
	i.removeLoginFiles(ctx)
	for _, s := range i.servers {
		err = errors.Join(err, s.do(ctx, "ACL", "DELUSER", markUser))
	}
	return err
}
