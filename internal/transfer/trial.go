package transfer

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"gosentinel/internal/survey"
	"gosentinel/internal/syntax"
	"gosentinel/internal/trial"
	"gosentinel/replication"
)

// Only a server can tell whether it can load a snapshot, so a restore first starts a temporary one
// with the program and the modules of the local server.
//
// Rule: M-41.

// memoryReserve is what the trial leaves to the running server. Loading allocates far less in one poll.
const memoryReserve = 48 << 20

// trialConfig returns the temporary server's configuration.
func (l *localServer) trialConfig(ctx context.Context, port, password string) (string, error) {
	lines := []string{"bind 127.0.0.1", "port " + port, "requirepass " + password, `save ""`, "loglevel warning", "dbfilename " + spoolName,
		"databases " + l.config["databases"], "sanitize-dump-payload yes"}
	answer, err := l.ask(ctx, "MODULE", "LIST")
	modules, _ := answer.([]any)
	for _, module := range modules {
		// Built-in modules have no file.
		path := survey.FieldsOf(module)["path"]
		if !strings.ContainsAny(path, "/.") {
			continue
		}
		line := "loadmodule " + syntax.RedisWord(pathOf(survey.Fields{"dir": l.config["dir"], "module": path}, "module"))
		args, _ := valueOf(module, "args").([]any)
		for _, arg := range args {
			line += " " + syntax.RedisWord(fmt.Sprint(arg))
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n") + "\n", err
}

// trialServer runs as the server's user, because the server has named the program.
func (l *localServer) trialServer(dir, config string) trial.Server {
	s := trial.Server{Program: l.info["executable"], Config: config, Dir: dir, Failure: fmt.Sprint(replication.VersionOf(l.info), " cannot load the file")}
	_, err := os.Stat(s.Program)
	if err != nil {
		s.Program = filepath.Base(s.Program) // a server that was found on the PATH reports a wrong directory
	}
	if os.Geteuid() == 0 && l.uid != 0 {
		s.User = &syscall.Credential{Uid: uint32(l.uid), Gid: uint32(l.gid)}
	}
	return s
}

func unusedPort() (string, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	defer listener.Close()
	_, port, err := net.SplitHostPort(listener.Addr().String())
	return port, err
}

// tryLoading checks that every server can load the snapshot in dir, and returns its number of keys.
func (g *Group) tryLoading(ctx context.Context, l *localServer, dir string) (int64, error) {
	port, err := unusedPort()
	if err != nil {
		return 0, err
	}
	password := rand.Text()
	config, err := l.trialConfig(ctx, port, password)
	if err != nil {
		return 0, err
	}
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	ctx, stop := l.trialServer(dir, config).Start(ctx)
	defer stop()
	go guardMemory(ctx, end)

	temporary := newServer("127.0.0.1:"+port, survey.Options{Password: password})
	defer temporary.client.Close()
	for temporary.info["loading"] != "0" {
		g.Progress("loading the file into a temporary server (" + cmp.Or(temporary.info["loading_loaded_perc"], "0") + "%)")
		err = sleep(ctx, slowPoll)
		if err != nil {
			return 0, err
		}
		_ = temporary.refresh(ctx) // it may not be listening yet
	}
	keys, _ := temporary.keys()
	return keys, g.checkReplaceable(ctx, temporary)
}

func guardMemory(ctx context.Context, end context.CancelCauseFunc) {
	for ctx.Err() == nil {
		if spareMemory() < memoryReserve {
			end(errors.New("too little memory to test the file beside the running server; add memory, or restore into a new group"))
		}
		_ = sleep(ctx, poll)
	}
}
