package daemon

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/wire/acl"
	"gosentinel/internal/wire/command"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel"
)

// reloadStepTime bounds the wait for one command of a reload, whose reply waits for the disk.
const reloadStepTime = 10 * time.Second

// reloader implements SENTINEL RELOAD. It sends the core the commands that an operator would, so
// their checks apply and a trace records them. service.secretsMu serializes its methods.
//
// Rule: K-2.30.
type reloader struct {
	*service
	core      *sentinel.Core
	table     *command.Table
	submitter *submitter
	lastID    uint64
	replies   chan reloadReply
}

type reloadReply struct {
	id    uint64
	value resp.Value
}

// newReloader must be called before the node runs.
func newReloader(p *service, core *sentinel.Core, table *command.Table) *reloader {
	r := &reloader{service: p, core: core, table: table, submitter: p.node.newSubmitter(), replies: make(chan reloadReply, 64)}
	r.submitter.from = r
	return r
}

// Wanted implements requester.
func (*reloader) Wanted(uint64) bool { return true }

// Respond implements requester.
func (r *reloader) Respond(id uint64, v resp.Value) {
	select {
	case r.replies <- reloadReply{id, v}:
	default: // the buffer is full of replies that came too late
	}
}

// Check implements listener.Reloader.
func (r *reloader) Check() error {
	r.secretsMu.Lock()
	defer r.secretsMu.Unlock()
	_, _, err := r.read()
	return err
}

// read loads the files as a start would, and changes nothing.
func (r *reloader) read() (*conf.Reload, *acl.Users, error) {
	next, err := conf.Load(&lookHost{dir: r.dir}, conf.Checks{Command: isCommand}, r.input)
	if err != nil {
		return nil, nil, err
	}
	running := r.node.persister.reloaded.Load()
	if running == nil {
		running = r.conf
	}
	edit, err := conf.NewReload(running, next)
	if err != nil {
		return nil, nil, err
	}
	quiet := slog.New(slog.DiscardHandler)
	users, err := loadUsers(next, r.absolute(next.Settings.ACLFile), r.table, quiet)
	if err != nil {
		return nil, nil, err
	}
	applyPasswordFiles(users, next.State.SecretFiles, quiet)
	return edit, users, nil
}

// Reload implements listener.Reloader.
func (r *reloader) Reload(adoptUsers func(from *acl.Users, names, roles []string)) error {
	r.secretsMu.Lock()
	defer r.secretsMu.Unlock()
	edit, users, err := r.read()
	if err != nil {
		return err
	}
	// The core can refuse a value, so the settings come first, while the rest is unchanged.
	undo := edit.Undo(r.state())
	err = r.change(edit)
	if err != nil {
		return r.restore(undo, err)
	}
	adoptUsers(users, edit.Users, edit.Roles)
	r.watchUserFiles(edit.Config.State.SecretFiles)
	// From now on, the state file records the new values as configured ones.
	r.node.persister.reloaded.Store(edit.Config)
	r.log.Info("Reloaded " + r.conf.File)
	err = r.send([]string{"SENTINEL", "FLUSHCONFIG"})
	if err != nil {
		return fmt.Errorf("the new values are in use, but not saved: %w", err)
	}
	return nil
}

func (r *reloader) restore(undo *conf.Reload, cause error) error {
	// A command whose save fails has still taken effect, so only the outcome counts.
	for _, words := range undo.Commands(r.state()) {
		_ = r.send(words)
	}
	if len(undo.Commands(r.state())) > 0 {
		cause = fmt.Errorf("%w; some previous values could not be restored, see SENTINEL SETTINGS", cause)
	}
	r.log.Warn("Cannot reload " + r.conf.File + ": " + cause.Error())
	return cause
}

// change sends the commands of an edit, and confirms that the core has the new values.
func (r *reloader) change(edit *conf.Reload) error {
	for _, words := range edit.Commands(r.state()) {
		err := r.send(words)
		if err != nil {
			return fmt.Errorf("%s: %w", strings.Join(words[:4], " "), err) // the values may be secret
		}
	}
	left := edit.Commands(r.state())
	if len(left) > 0 {
		return fmt.Errorf("%s has had no effect", strings.Join(left[0][:4], " "))
	}
	return nil
}

func (r *reloader) state() conf.State {
	r.node.hand.Lock()
	defer r.node.hand.Unlock()
	state, _ := r.core.Durable()
	return state
}

// send runs a subcommand of SENTINEL in the core, and waits for its reply.
func (r *reloader) send(words []string) error {
	r.lastID++
	request := sentinel.Request{ID: sentinel.ReqID(r.lastID), Command: r.table.Must("sentinel|" + strings.ToLower(words[1]))}
	for _, word := range words {
		request.Args = append(request.Args, []byte(word))
	}
	r.submitter.Submit([]sentinel.Request{request}) // it fails only after r.ctx has ended
	timeout := time.After(reloadStepTime)
	for {
		select {
		case <-r.ctx.Done():
			return errors.New("the Sentinel is shutting down")
		case <-timeout:
			return fmt.Errorf("no result after %s; check the disk of the state file", reloadStepTime)
		case reply := <-r.replies:
			if reply.id != r.lastID {
				continue
			}
			if reply.value.Kind == resp.Error {
				return errors.New(strings.TrimPrefix(reply.value.Str, "ERR "))
			}
			return nil
		}
	}
}
