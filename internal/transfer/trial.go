package transfer

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"syscall"

	"gosentinel/internal/platform"
	"gosentinel/internal/survey"
	"gosentinel/internal/syntax"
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

// trialCommand runs as the server's user, because the server has named the program.
func (l *localServer) trialCommand(ctx context.Context, dir, config string) *exec.Cmd {
	program := l.info["executable"]
	_, err := os.Stat(program)
	if err != nil {
		program = filepath.Base(program) // a server that was found on the PATH reports a wrong directory
	}
	cmd := exec.CommandContext(ctx, program, "-")
	cmd.Dir, cmd.Stdin, cmd.SysProcAttr = dir, strings.NewReader(config), &syscall.SysProcAttr{}
	if os.Geteuid() == 0 && l.uid != 0 {
		cmd.SysProcAttr.Credential = &syscall.Credential{Uid: uint32(l.uid), Gid: uint32(l.gid)}
	}
	platform.SignalOnParentDeath(cmd.SysProcAttr, syscall.SIGKILL)
	return cmd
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
	exited := make(chan struct{})
	defer func() {
		end(nil)
		<-exited
	}()
	go func() {
		runtime.LockOSThread() // the kernel kills the server when this thread ends
		output, err := l.trialCommand(ctx, dir, config).CombinedOutput()
		end(fmt.Errorf("%s cannot load the file: %s", replication.VersionOf(l.info), loadFailure(string(output), err)))
		close(exited)
	}()
	go guardMemory(ctx, end)

	trial := newServer("127.0.0.1:"+port, survey.Options{Password: password})
	defer trial.client.Close()
	for trial.info["loading"] != "0" {
		g.Progress("loading the file into a temporary server (" + cmp.Or(trial.info["loading_loaded_perc"], "0") + "%)")
		err = sleep(ctx, slowPoll)
		if err != nil {
			return 0, err
		}
		_ = trial.refresh(ctx) // it may not be listening yet
	}
	keys, _ := trial.keys()
	return keys, g.checkReplaceable(ctx, trial)
}

func guardMemory(ctx context.Context, end context.CancelCauseFunc) {
	for ctx.Err() == nil {
		if spareMemory() < memoryReserve {
			end(errors.New("too little memory to test the file beside the running server; add memory, or restore into a new group"))
		}
		_ = sleep(ctx, poll)
	}
}

// loadFailure extracts the causes from the log of a server that has exited.
func loadFailure(log string, err error) string {
	const maxCauses = 3 // a crash report follows them
	var causes []string
	for line := range strings.Lines(log) {
		_, message, isWarning := strings.Cut(strings.TrimSpace(line), " # ")
		if isWarning && !startupMessage.MatchString(message) && len(causes) < maxCauses {
			causes = append(causes, message)
		}
	}
	if len(causes) == 0 {
		return fmt.Sprintf("%v %.300s", err, strings.Join(strings.Fields(log), " "))
	}
	return strings.Join(causes, "; ")
}

var startupMessage = regexp.MustCompile(`^(oO0|WARNING|Configuration loaded|Server initialized)|just started|maxclients|open files`)
