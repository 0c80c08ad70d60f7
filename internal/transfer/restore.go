package transfer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"gosentinel/internal/plural"
	"gosentinel/internal/syntax"
)

const (
	spoolName = "snapshot.rdb"
	// restoreLease is how long maintenance mode and the pause of writes outlast a restore that was killed.
	restoreLease = 30 * time.Second
)

// Restore describes a restore. A dry run fills in only the key counts.
type Restore struct {
	Master       string `json:"master"`
	Keys         int64  `json:"keys"`
	ReplacedKeys int64  `json:"replaced_keys"`
	Backup       string `json:"backup,omitempty"` // of the replaced data
	Undo         string `json:"undo,omitempty"`   // a command
}

// Restore replaces the group's data with a snapshot.
//
// Rule: M-41, M-42.
func (g *Group) Restore(ctx context.Context, input io.Reader) (Restore, error) {
	r := Restore{Master: g.Name}
	local, spool, err := g.prepareRestore(ctx)
	if err != nil {
		return r, unchanged(err)
	}
	defer spool.close()
	err = spool.fill(local, io.TeeReader(input, &meter{show: g.Progress, what: "read"}))
	if err == nil {
		r.Keys, err = g.tryLoading(ctx, local, spool.dir.Name())
	}
	if err != nil {
		return r, unchanged(err)
	}
	r.ReplacedKeys, _ = g.master().keys()
	err = g.Confirm(fmt.Sprintf("This replaces the %s of %s on %s with the %s in the file, after a backup to %s. Clients wait or get errors until it ends.",
		plural.Count(int(r.ReplacedKeys), "key"), g.Name, plural.Count(len(g.servers), "server"), plural.Count(int(r.Keys), "key"), local.config["dir"]))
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
	err = g.replace(ctx, local, spool, &r)
	return r, err
}

func unchanged(err error) error { return fmt.Errorf("%w. The data is unchanged", err) }

func (g *Group) prepareRestore(ctx context.Context) (*localServer, *spool, error) {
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
	local, err := g.findLocal(ctx)
	if err != nil {
		return nil, nil, err
	}
	s, err := newSpool(local)
	return local, s, err
}

func (g *Group) replace(ctx context.Context, local *localServer, spool *spool, r *Restore) error {
	listener, err := spool.serve(local)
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
		return fmt.Errorf("%w. The restore is incomplete: repeat the command to continue, or run %s", err, r.Undo)
	}
	return nil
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
	path := filepath.Join(local.config["dir"], "before-restore-"+datedName(g.Name, time.Now()))
	err = publish(path, func(out io.Writer) error { return g.backUpReplaced(ctx, local, out) })
	if err != nil {
		return fmt.Errorf("cannot back up the present data: %w", err)
	}
	err = errors.Join(local.hand(path), spool.checkRoom())
	if err != nil {
		return errors.Join(err, os.Remove(path))
	}
	r.Backup, r.Undo = path, "gosentinel restore "+syntax.ShellWord(g.Name)+" "+syntax.ShellWord(path)
	g.Notice("Saved the present data. To undo the restore, run on this host: " + r.Undo)
	err = master.follow(ctx, source)
	if err != nil {
		return err
	}
	return g.announce(ctx)
}

// backUpReplaced also works after an interrupted restore, when the master is a replica without a link
// and therefore sends no snapshot.
func (g *Group) backUpReplaced(ctx context.Context, local *localServer, out io.Writer) error {
	master := g.master()
	if master.isMaster() {
		_, err := g.BackUp(ctx, out)
		return err
	}
	const saveTimeout = time.Hour
	client := master.client.Patient(saveTimeout)
	defer client.Close()
	_, err := client.Ask(ctx, master.address, "SAVE")
	for err != nil && strings.Contains(err.Error(), "already in progress") {
		g.Progress("waiting for a background save")
		_ = sleep(ctx, slowPoll) // the next request fails if ctx has ended
		_, err = client.Ask(ctx, master.address, "SAVE")
	}
	if err != nil {
		return err
	}
	file, err := os.OpenFile(pathOf(local.config, "dbfilename"), os.O_RDONLY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	defer file.Close()
	_, err = io.Copy(out, file)
	return err
}
