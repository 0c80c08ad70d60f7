package daemon

import (
	"os"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/sys/strerror"
	"gosentinel/internal/wire/command"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel"
)

// ModTime returns when a file was last changed.
func (osHost) ModTime(name string) (time.Time, bool) {
	info, err := os.Stat(name)
	if err != nil {
		return time.Time{}, false
	}
	return info.ModTime(), true
}

// ModTime returns when a file was last changed.
func (h *lookHost) ModTime(name string) (time.Time, bool) { return h.osHost.ModTime(h.path(name)) }

// updateStateFile queues a save if loading has changed what the state file should hold.
// It must be called before the node runs.
//
// Rule: R-23.
func (n *node) updateStateFile(cfg *conf.Config, table *command.Table) {
	if !cfg.StateOutdated() {
		return
	}
	if cfg.Saved.Guessed {
		n.persister.backup = cfg.Saved.Text
	}
	s := n.newSubmitter()
	s.from = ignoreReplies{}
	s.Submit([]sentinel.Request{{Command: table.Must("sentinel|flushconfig"), Args: [][]byte{[]byte("SENTINEL"), []byte("FLUSHCONFIG")}}})
}

// backupSuffix names the copy of an earlier version's state file.
const backupSuffix = ".before-upgrade"

// saveBackup copies the state file as it was loaded. A failure is only logged, because the
// state must be saved even if its directory is read-only.
func (p *persister) saveBackup() {
	path := p.path + backupSuffix
	// Save keeps the mode of an existing file, so create it first for the owner alone.
	if f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600); err == nil {
		_ = f.Close()
	}
	if err := p.writer.Save(path, p.backup); err != nil {
		p.log.Warn("Cannot save a copy of the previous state file as " + path + ": " + strerror.Text(err))
		return
	}
	p.log.Warn("Saved the previous state file as " + path + ". It may contain passwords; delete it once the settings are correct")
}

// ignoreReplies is a requester that needs no reply: the persister logs and retries a failed save.
type ignoreReplies struct{}

func (ignoreReplies) Respond(uint64, resp.Value) {}
func (ignoreReplies) Wanted(uint64) bool         { return true }

// settings answers SENTINEL SETTINGS. The event loop waits only while the state is copied.
//
// Rule: K-2.26.
func (n *node) settings(core *sentinel.Core, args [][]byte) resp.Value {
	if len(args) > 3 {
		return resp.Err("ERR wrong number of arguments for 'sentinel|settings' command")
	}
	name := ""
	if len(args) == 3 {
		name = string(args[2])
	}
	n.hand.Lock()
	state, _ := core.Durable()
	n.hand.Unlock()
	list := conf.Describe(n.persister.configured(), state, name)
	if len(list) == 0 || len(args) == 3 && name == "" {
		return resp.Err("ERR No such master with that name")
	}
	flag := map[bool]resp.Value{true: resp.Str("yes"), false: resp.Str("no")}
	rows := make([]resp.Value, len(list))
	for i, s := range list {
		rows[i] = resp.Pairs(
			resp.Str("master"), resp.Str(s.Master), resp.Str("name"), resp.Str(s.Name), resp.Str("value"), resp.Str(s.Value),
			resp.Str("source"), resp.Str(string(s.Source)), resp.Str("secret"), flag[s.Secret],
			resp.Str("settable"), flag[s.Settable], resp.Str("local"), flag[s.Local])
	}
	return resp.List(rows...)
}

// ReadConfig reads a config file, its state file and the daemon's options as a startup
// would, without changing anything on this host.
func ReadConfig(file string, options []string) *conf.Report {
	dir := osHost{}.Getwd()
	in := conf.Input{File: absolutePath(dir, file)}
	in.Args = conf.ParseArgs(append([]string{in.File}, options...))
	return conf.Check(&lookHost{dir: dir}, conf.Checks{Command: isCommand}, in)
}
