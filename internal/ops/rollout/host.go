package rollout

import (
	"context"
	"errors"

	"gosentinel/internal/ops/hostplan"
)

// Host is a connection to one host, which is locked against other runs until Close.
type Host interface {
	// Files returns the files that the host had when the connection began. gosentinel 0.4.0 does not report them.
	Files() (files hostplan.Files, reported bool)
	State() (hostplan.State, error)
	// Check returns what an update would do, and changes nothing.
	Check(Update) (Plan, error)
	// Install makes an update. If the files do not work, the host restores its previous ones and returns ErrRejected.
	Install(Update) error
	// Verify tests the logins and a write with new connections. It returns what it could not test.
	Verify() (warnings []string, err error)
	// Uninstall undoes a first installation of this connection. It keeps the data.
	Uninstall(keepState bool) error
	// Stop stops and disables the services.
	Stop() error
	// Forget makes all Sentinels forget a stopped host.
	Forget(Removal) error
	Close()
}

// Dialer connects to a host of a group.
type Dialer func(ctx context.Context, group, host string) (Host, error)

var (
	// ErrUnreachable means that ssh could not run a command, or has lost its connection.
	ErrUnreachable = errors.New("ssh failed")
	// ErrRejected means that a host has tried the new files, and has restored its previous ones.
	ErrRejected = errors.New("the host is back on its previous files")
)

// Update is a set of files for a host.
type Update struct {
	Files      hostplan.Files `json:",omitempty"`
	Overwrite  bool
	RestartAll bool
	Restarts   hostplan.Restarts // those that Install makes
	Resolve    []string          // the names that Check must be able to resolve
}

// Removal has the addresses of a removed host.
type Removal struct {
	Server, Sentinel string
	MoreRemovals     bool
}

// Plan is what an update does on one host.
type Plan struct {
	IsNew, Writes bool
	Changes       []string
	Edited        []string
	Restarts      hostplan.Restarts
	Settings      []string             // those for which the server restarts
	Data          *hostplan.DataChange // nil if no server is installed
}
