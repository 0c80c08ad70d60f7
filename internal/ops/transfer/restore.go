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

const (
	spoolName = "snapshot.rdb"
	// restoreLease is how long maintenance mode and the pause of writes outlast a restore that was killed.
	restoreLease = 30 * time.Second
)

// Restore describes a restore. A dry run fills in only the key counts and the time.
type Restore struct {
	Master       string `json:"master"`
	Keys         int64  `json:"keys"`
	ReplacedKeys int64  `json:"replaced_keys"`
	Backup       string `json:"backup,omitempty"` // of the replaced data
	Undo         string `json:"undo,omitempty"`   // a command
	// AppendOnly has the replaced append-only files of this host.
	AppendOnly  string    `json:"append_only,omitempty"`
	ExpiredKeys int64     `json:"expired_keys"` // in the file, and not in Keys
	MadeAt      time.Time `json:"made_at,omitzero"`
	Provenance
}

// Restore replaces the group's data with all of the input.
//
// Rule: M-41, M-42.
func (g *Group) Restore(ctx context.Context, in *Input) (Restore, error) {
	r := Restore{Master: g.Name}
	local, spool, err := g.prepareRestore(ctx, in)
	if err != nil {
		return r, unchanged(err)
	}
	defer spool.close()
	err = inOrder(
		func() error { return g.checkLoadable(ctx, local, spool, in.LowMemory) },
		spool.checkRoom,
	)
	if err != nil {
		return r, unchanged(err)
	}
	r.Keys, r.ExpiredKeys, r.MadeAt = spool.keys, spool.expired, spool.madeAt
	r.Provenance = spool.provenance
	source := "in the file"
	if g.Moment != nil {
		source = "of " + g.Moment.At.String()
	}
	g.Notice(spool.describe(in.modified))
	r.ReplacedKeys, _ = g.master().keys()
	err = g.Confirm(fmt.Sprintf("This replaces the %s of %s on %s with the %s %s, after a backup to %s. Clients wait or get errors until it ends.",
		plural.Count(int(r.ReplacedKeys), "key"), g.Name, plural.Count(len(g.servers), "server"), plural.Count(int(r.Keys), "key"), source, local.config["dir"]))
	if err != nil {
		return r, err
	}
	err = g.discover(ctx) // the operator may have taken a long time
	if err == nil {
		err = g.moveMasterTo(ctx, local.address)
	}
	if err != nil {
		return r, unchanged(err)
	}
	local.server = g.master() // discover has closed its connection
	err = g.replace(ctx, local, spool, &r)
	return r, err
}

func unchanged(err error) error { return fmt.Errorf("%w. The data is unchanged", err) }

func (g *Group) prepareRestore(ctx context.Context, in *Input) (*localServer, *spool, error) {
	err := g.requireAll(ctx)
	if err != nil {
		return nil, nil, err
	}
	marks, err := g.readMarks(ctx)
	if err != nil {
		return nil, nil, err
	}
	if len(marks) > 0 {
		return nil, nil, errors.New("an import is in progress; end it with 'gosentinel import' and --finish or --abort")
	}
	local, err := findLocal(ctx, g.servers)
	if err != nil {
		return nil, nil, err
	}
	local = g.preferJournalOf(ctx, g.Moment, local)
	s, err := g.stage(ctx, local, in)
	return local, s, err
}

func (g *Group) replace(ctx context.Context, local *localServer, spool *spool, r *Restore) error {
	password, resetPassword, err := local.requirePassword(ctx)
	defer resetPassword()
	if err != nil {
		return unchanged(err)
	}
	listener, err := spool.serve(local, password)
	if err != nil {
		return unchanged(err)
	}
	defer listener.Close()
	// The renewals use their own list of Sentinels, which askSentinel reorders.
	renewer := *g
	endMaintenance, err := keepRenewing(ctx, func() error { return renewer.suspendFailover(ctx, restoreLease) })
	if err == nil {
		err = g.backUpAndFollow(ctx, local, spool, listener.Addr().String(), r)
	}
	if err != nil && r.Backup == "" {
		endMaintenance()
		return unchanged(errors.Join(err, g.resumeFailover(context.WithoutCancel(ctx))))
	}
	if err == nil {
		err = g.awaitServers(ctx, g.servers, func() (position, error) { return position{replID: spool.replID}, nil })
	}
	if err == nil {
		err = g.promote(ctx)
	}
	endMaintenance()
	if err == nil {
		err = g.reopen(ctx)
	}
	if err != nil {
		return fmt.Errorf("%w. The restore is incomplete, and the group may not serve: repeat the command%s on this host to continue, or undo it with %s", err, g.Moment.repetition(), r.Undo)
	}
	return os.RemoveAll(local.attemptPath())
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

// backUpAndFollow pauses writes between the two steps, so that the backup has all that is replaced.
func (g *Group) backUpAndFollow(ctx context.Context, local *localServer, spool *spool, source string, r *Restore) error {
	master := g.master()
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
	err = g.saveUndo(ctx, local, spool, r)
	if err != nil {
		return err
	}
	g.Notice("Saved the present data. To undo the restore, run on this host: " + r.Undo)
	err = master.follow(ctx, source)
	if err != nil {
		return err
	}
	return g.announce(ctx)
}
