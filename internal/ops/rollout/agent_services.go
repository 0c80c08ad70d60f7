package rollout

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/serverd"
	"gosentinel/internal/sys/platform"
)

func (h *agent) serverUnit() string   { return "gosentinel-server@" + h.Group + ".service" }
func (h *agent) sentinelUnit() string { return "gosentinel@" + h.Group + ".service" }

func output(cmd *exec.Cmd) ([]byte, error) {
	out, err := cmd.Output()
	var exit *exec.ExitError
	if errors.As(err, &exit) && len(exit.Stderr) > 0 {
		return out, commandError{exit}
	}
	return out, err
}

// commandError has a command's standard error as its message, and keeps the exit status.
type commandError struct{ *exec.ExitError }

func (e commandError) Error() string {
	return strings.TrimPrefix(strings.Join(strings.Fields(string(e.Stderr)), " "), "Error: ")
}

// StatusPartial is the exit status of a command that succeeded for only some of its targets.
const StatusPartial = 5

func isPartial(err error) bool {
	var exit interface{ ExitCode() int }
	return errors.As(err, &exit) && exit.ExitCode() == StatusPartial
}

// systemctl runs commands in order, until one fails.
func (h *agent) systemctl(commands ...string) (text string, err error) {
	for _, command := range commands {
		out, err := h.output(exec.Command("systemctl", strings.Fields(command)...))
		if err != nil {
			return "", fmt.Errorf("systemctl %s: %w", command, err)
		}
		text = strings.TrimSpace(string(out))
	}
	return text, nil
}

// gosentinel runs a command with the host's profile, as the user that owns that profile.
func (h *agent) gosentinel(args ...string) ([]byte, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.SysProcAttr = "/", &syscall.SysProcAttr{Credential: &h.owner}
	cmd.Env = []string{"GOSENTINEL_PROFILE=" + filepath.Join(h.dir, "profile")}
	return h.output(cmd)
}

func (h *agent) serverProbe() string { return h.current.Option("supervisor.conf", "http ") }

func (h *agent) state() (hostplan.State, error) {
	server, serverErr := h.systemctl("show --value -p ActiveState " + h.serverUnit())
	sentinel, sentinelErr := h.systemctl("show --value -p ActiveState " + h.sentinelUnit())
	stopped := []string{"", "inactive", "failed"}
	s := hostplan.State{Host: h.Host, ServerRuns: !slices.Contains(stopped, server), SentinelRuns: !slices.Contains(stopped, sentinel)}
	s.IsWitness, s.Exit = h.current.IsWitness(), h.exit()
	if !s.ServerRuns && !s.IsWitness {
		s.Problem = h.serverUnit() + " is stopped"
		return s, errors.Join(serverErr, sentinelErr)
	}
	_, err := h.gosentinel("ready")
	s.Ready = err == nil
	if err != nil {
		s.Problem = h.fullDisk() + err.Error()
	}
	if s.IsWitness {
		return s, sentinelErr
	}
	if !s.Ready {
		_, err = h.gosentinel("ready", "--profile", "none", "--probe", h.serverProbe())
	}
	s.ServerReady = err == nil
	if s.ServerReady {
		master, _, _ := net.SplitHostPort(h.masterAddress())
		s.IsMaster = master == h.Host
	}
	return s, sentinelErr
}

// fullDisk returns the start of a sentence if the server's disk is full, which its probe does not say.
func (h *agent) fullDisk() string {
	dir := h.current.Option("server.conf", "dir ")
	if !platform.IsDiskFull(dir) {
		return ""
	}
	return "the disk of " + dir + " is full; "
}

// masterAddress returns "" if no Sentinel responds.
func (h *agent) masterAddress() string {
	var status struct {
		Masters []struct{ Name, Address string }
	}
	out, _ := h.gosentinel("status", "--only", "--json") // it also fails for a group that is merely unhealthy
	_ = json.Unmarshal(out, &status)
	for _, m := range status.Masters {
		if m.Name == h.Group {
			return m.Address
		}
	}
	return ""
}

func (h *agent) configStatus() (status serverd.ConfigStatus, err error) {
	client := http.Client{Timeout: 3 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Get("http://" + h.serverProbe() + "/config")
	if err != nil {
		return status, err
	}
	defer response.Body.Close()
	err = json.NewDecoder(response.Body).Decode(&status)
	return status, err
}

// restart stops the services that need it, and starts all. The server stops first, so that its Sentinel
// can help to move the master.
func (h *agent) restart() error {
	err := h.writeDropIns()
	if err != nil {
		return err
	}
	var commands []string
	if h.Restarts.Server {
		commands = append(commands, "stop "+h.serverUnit())
	}
	if h.Restarts.Sentinel {
		commands = append(commands, "stop "+h.sentinelUnit())
	}
	_, err = h.systemctl(commands...)
	if err != nil {
		return err
	}
	_, _ = h.systemctl("reset-failed " + h.serverUnit() + " " + h.sentinelUnit()) // zeroes NRestarts of a unit that is loaded
	return h.start()
}

func (h *agent) start() error {
	enabled := h.serverUnit() // it starts the Sentinel too
	if h.current.IsWitness() {
		enabled = h.sentinelUnit()
	}
	_, err := h.systemctl("enable " + enabled) // this also reloads the drop-ins
	if err != nil {
		return err
	}
	startedAt := time.Now()
	defer h.watchExits(startedAt)
	_, err = h.systemctl("start " + h.sentinelUnit())
	if err != nil {
		return fmt.Errorf("%s does not start: %s", h.sentinelUnit(), cmp.Or(h.journal(h.sentinelUnit(), startedAt), err.Error()))
	}
	_, err = h.systemctl("start --no-block " + enabled)
	return err
}

const (
	unitDir    = "/etc/systemd/system"
	dataDropIn = "apply-data.conf"
)

// writeDropIns opens the units' sandboxes as far as the current files need.
func (h *agent) writeDropIns() error {
	scripts := ""
	if h.current.HasScripts() {
		scripts = "# Written by gosentinel apply, because the group has scripts.\n[Service]\nNoExecPaths=\n"
	}
	return errors.Join(h.writeDropIn(h.sentinelUnit(), "apply-scripts.conf", scripts), h.writeDropIn(h.serverUnit(), dataDropIn, h.installed().dataAccess()))
}

// writeDropIn deletes the file if text is "".
func (h *agent) writeDropIn(unit, name, text string) error {
	dir := h.path(unitDir, unit+".d")
	if text == "" {
		return os.RemoveAll(filepath.Join(dir, name))
	}
	present, _ := os.ReadFile(filepath.Join(dir, name))
	if string(present) == text {
		return nil // a full disk or a power cut could leave a rewritten file empty
	}
	err := os.MkdirAll(dir, 0o755)
	if err != nil {
		return err
	}
	f, err := os.Create(filepath.Join(dir, name))
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	return errors.Join(err, f.Sync(), f.Close())
}

// retire keeps the host's files and data.
func (h *agent) retire() error {
	_, err := h.systemctl("disable --now "+h.serverUnit(), "disable --now "+h.sentinelUnit(), "stop gosentinel-backup@"+h.Group+".timer")
	return err
}

func (h *agent) forget() error {
	for _, member := range [][2]string{{"sentinel", h.Sentinel}, {"replica", h.Server}} {
		_, err := h.gosentinel("forget", member[0], h.Group, member[1])
		// All remaining hosts are ready, so a Sentinel that was not reached is being removed too.
		if h.MoreRemovals && isPartial(err) {
			continue
		}
		if err != nil {
			return fmt.Errorf("cannot remove %s: %w", member[1], err)
		}
	}
	return nil
}
