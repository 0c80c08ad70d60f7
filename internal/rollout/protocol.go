package rollout

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/hostplan"
)

const protocolVersion = 1

type action string

const (
	actionState   action = "state"
	actionCheck   action = "check"
	actionInstall action = "install"
	actionStop    action = "stop"
	actionForget  action = "forget"
)

type request struct {
	Version int
	Action  action
	Group   string
	Host    string
	Timeout time.Duration

	Files      hostplan.Files `json:",omitempty"`
	Overwrite  bool
	RestartAll bool
	Restarts   hostplan.Restarts // those that an installation may make
	// Server and Sentinel are the addresses to forget.
	Server, Sentinel string
	MoreRemovals     bool
}

type response struct {
	Version int
	Error   string
	State   hostplan.State
	Plan    plan
}

// plan is what an installation does on one host.
type plan struct {
	IsNew, Writes bool
	Changes       []string
	Edited        []string
	Restarts      hostplan.Restarts
	Settings      []string // those for which the server restarts
}

// remoteCommand has no variable part. sudo gets a full path, because its own PATH may lack /usr/local/bin.
const remoteCommand = `sh -c 'program=$(command -v gosentinel) || exit 127; ` +
	`[ "$(id -u)" = 0 ] && exec "$program" apply --on-host; exec sudo -n "$program" apply --on-host'`

// errUnreachable means that ssh could not run a command.
var errUnreachable = errors.New("ssh failed")

// send passes a request on standard input, so no secret appears in a command line.
func (r *run) send(ctx context.Context, host string, q request) (response, error) {
	q.Version, q.Group, q.Host, q.Timeout = protocolVersion, r.dir.Name, host, r.Timeout
	q.Overwrite, q.RestartAll = r.Overwrite, r.Restart
	input, err := json.Marshal(q)
	if err != nil {
		return response{}, err
	}
	// ssh uses the first value of an option, so the operator's override these.
	args := slices.Concat(r.SSH[1:], strings.Fields("-T -o ConnectTimeout=10 -o ServerAliveInterval=10"), []string{host, remoteCommand})
	cmd := exec.CommandContext(ctx, r.SSH[0], args...)
	var stderr strings.Builder
	cmd.Stdin, cmd.Stderr, cmd.WaitDelay = bytes.NewReader(input), &stderr, time.Second
	output, runErr := cmd.Output()
	output = bytes.TrimSpace(output)
	var answer response
	err = json.Unmarshal(output[bytes.LastIndexByte(output, '\n')+1:], &answer) // a login script may print first
	switch {
	case err != nil || answer.Version == 0:
		err = remoteFailure(runErr, cmd.ProcessState.ExitCode(), strings.Join(strings.Fields(stderr.String()), " "))
	case answer.Error != "":
		err = errors.New(answer.Error)
	default:
		return answer, nil
	}
	return answer, fmt.Errorf("%s: %w", host, err)
}

func remoteFailure(err error, status int, stderr string) error {
	const sshFailed, notFound = 255, 127
	switch {
	case status < 0:
		return fmt.Errorf("cannot run ssh: %w", err)
	case status == sshFailed:
		return fmt.Errorf("%w: %.300s", errUnreachable, stderr)
	case status == notFound:
		return errors.New("gosentinel is not installed")
	case strings.Contains(stderr, "sudo"):
		return fmt.Errorf("the ssh user must be root, or have sudo without a password; choose one with --ssh-user: %.300s", stderr)
	}
	return fmt.Errorf("apply needs gosentinel 0.4.0 or later on the host: %.300s", stderr)
}
