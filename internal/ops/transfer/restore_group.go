package transfer

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"time"

	"gosentinel/internal/base/plural"
)

// restoreLease is how long maintenance mode and the pause of writes outlast a restore that was killed.
const restoreLease = 30 * time.Second

// replacement is the target that replaces all data of a group.
//
// Rule: M-42.
type replacement struct {
	*restoration
	// loadedKeys and evictedBefore are the master's counts just before its promotion.
	loadedKeys, evictedBefore int64
	// maintenanceEnd is that of the operator's own maintenance mode, or the zero value.
	maintenanceEnd time.Time
}

func (r *replacement) close() {}

func (r *replacement) prepare(ctx context.Context) (*localServer, error) {
	err := r.requireAll(ctx)
	if err != nil {
		return nil, err
	}
	marks, err := r.readMarks(ctx)
	if err != nil {
		return nil, err
	}
	if len(marks) > 0 {
		return nil, errors.New("an import is in progress; end it with 'gosentinel import' and --finish or --abort")
	}
	return findLocal(ctx, r.servers)
}

// check verifies that every server can load the spool, which is a snapshot afterwards.
//
// Rule: M-41, M-49.
func (r *replacement) check(ctx context.Context, s *spool) error {
	err := errNoMemory
	fits := s.hasCommands || s.header.Numbers["used-mem"] <= spareMemory()-memoryReserve
	if fits && !s.input.LowMemory {
		err = s.withLoaded(ctx, func(ctx context.Context, temporary *server) error {
			return inOrder(
				func() error { return s.countKeys(ctx, temporary) },
				func() error { return r.checkReplaceable(ctx, temporary.needs(ctx)) },
				func() error { return s.convert(ctx, temporary) },
			)
		})
		s.unload() // the real server needs that memory
	}
	if errors.Is(err, errNoMemory) && r.Moment == nil {
		err = r.checkWithoutLoading(ctx, r.local, s)
	}
	if err != nil {
		return err
	}
	r.result.Keys, r.result.ExpiredKeys = s.keys, s.expired
	r.Notice(s.describe(s.input.modified))
	return s.checkRoom()
}

func (r *replacement) plan(context.Context) (string, error) {
	source := "in the file"
	if r.Moment != nil {
		source = "of " + r.Moment.String()
	}
	r.result.ReplacedKeys, _ = r.master().keys()
	return fmt.Sprintf("This replaces the %s of %s on %s with the %s %s, after a backup to %s. Clients wait or get errors until it ends.",
		plural.Count(int(r.result.ReplacedKeys), "key"), r.Name, plural.Count(len(r.servers), "server"),
		plural.Count(int(r.result.Keys), "key"), source, r.local.config["dir"]), nil
}

func (r *replacement) write(ctx context.Context, s *spool) error {
	err := inOrder(
		func() error { return r.discover(ctx) }, // the operator may have taken a long time
		func() error { return r.moveMasterTo(ctx, r.local.address) },
	)
	if err != nil {
		return err
	}
	r.local.server = r.master() // discover has closed its connection
	password, resetPassword, err := r.local.requirePassword(ctx)
	defer resetPassword()
	if err != nil {
		return err
	}
	listener, err := s.serve(r.local, password)
	if err != nil {
		return err
	}
	defer listener.Close()
	r.maintenanceEnd = r.operatorMaintenance(ctx)
	// The renewals use their own list of Sentinels, which askSentinel reorders.
	renewer := *r.Group
	endMaintenance, err := keepRenewing(ctx, func() error { return renewer.suspendFailover(ctx, restoreLease) })
	if err == nil {
		err = r.replace(ctx, s, listener.Addr().String())
	}
	endMaintenance()
	switch {
	case err == nil:
		return nil
	case r.hasBegun:
		r.warnOfEndedMaintenance(r.maintenanceEnd)
		return err
	}
	ctx = context.WithoutCancel(ctx)
	err = errors.Join(err, r.resumeFailover(ctx))
	r.continueMaintenance(ctx, r.maintenanceEnd)
	return err
}

// replace runs in maintenance mode.
func (r *replacement) replace(ctx context.Context, s *spool, source string) error {
	err := inOrder(
		func() error { return r.backUpAndFollow(ctx, s, source) },
		func() error {
			return r.awaitServers(ctx, r.servers, func() (position, error) { return position{replID: s.replID}, nil })
		},
	)
	if err != nil {
		return err
	}
	// As a replica, the master has neither expired nor evicted a key.
	r.loadedKeys, _ = r.master().keys()
	r.evictedBefore = r.master().info.Number("evicted_keys")
	return r.promote(ctx)
}

// backUpAndFollow pauses writes between the two steps, so that the backup has all that is replaced.
func (r *replacement) backUpAndFollow(ctx context.Context, s *spool, source string) error {
	master := r.master()
	endPause, err := keepRenewing(ctx, func() error {
		return master.do(ctx, "CLIENT", "PAUSE", strconv.FormatInt(restoreLease.Milliseconds(), 10), "WRITE")
	})
	defer func() {
		endPause()
		_ = master.do(context.WithoutCancel(ctx), "CLIENT", "UNPAUSE") // it expires anyway
	}()
	if err != nil {
		return err
	}
	err = r.saveUndo(ctx, r.local, s, source, &r.result)
	if err != nil {
		return err
	}
	r.Notice("Saved the present data. To undo the restore, run on this host: " + r.result.Undo)
	r.hasBegun = true
	err = master.follow(ctx, source)
	if err != nil {
		return err
	}
	return r.announce(ctx)
}

func (r *replacement) verify(ctx context.Context) error {
	err := inOrder(
		func() error { return r.reopen(ctx) },
		func() error { return r.master().refresh(ctx) },
	)
	if err != nil {
		r.warnOfEndedMaintenance(r.maintenanceEnd)
		return err
	}
	r.continueMaintenance(ctx, r.maintenanceEnd)
	// Clients may have written since the promotion, so the present number of keys would not do.
	loaded := min(r.result.Keys, r.loadedKeys)
	r.result.ExpiredKeys += r.result.Keys - loaded // the server skips a hash whose fields have all expired
	r.result.EvictedKeys = min(loaded, max(0, r.master().info.Number("evicted_keys")-r.evictedBefore))
	r.result.Keys = loaded - r.result.EvictedKeys
	return os.RemoveAll(r.local.attemptPath())
}

// keepRenewing calls renew now, and then often enough for restoreLease until end is called.
func keepRenewing(ctx context.Context, renew func() error) (end func(), err error) {
	err = renew()
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for sleep(ctx, restoreLease/6) == nil {
			_ = renew() // several more attempts fit into the lease
		}
	}()
	return func() {
		cancel()
		<-ended
	}, err
}
