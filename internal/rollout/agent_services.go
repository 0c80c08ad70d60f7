package rollout

import (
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

	"gosentinel/internal/hostplan"
	"gosentinel/internal/serverd"
)

func (h *host) serverUnit() string   { return "gosentinel-server@" + h.Group + ".service" }
func (h *host) sentinelUnit() string { return "gosentinel@" + h.Group + ".service" }

func output(cmd *exec.Cmd) ([]byte, error) {
	out, err := cmd.Output()
	var exit *exec.ExitError
	if errors.As(err, &exit) && len(exit.Stderr) > 0 {
		err = errors.New(strings.TrimPrefix(strings.Join(strings.Fields(string(exit.Stderr)), " "), "Error: "))
	}
	return out, err
}

// systemctl runs commands in order, until one fails.
func systemctl(commands ...string) (text string, err error) {
	for _, command := range commands {
		out, err := output(exec.Command("systemctl", strings.Fields(command)...))
		if err != nil {
			return "", fmt.Errorf("systemctl %s: %w", command, err)
		}
		text = strings.TrimSpace(string(out))
	}
	return text, nil
}

// gosentinel runs a command with the host's profile, as the user that owns that profile.
func (h *host) gosentinel(args ...string) ([]byte, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.SysProcAttr = "/", &syscall.SysProcAttr{Credential: &h.owner}
	cmd.Env = []string{"GOSENTINEL_PROFILE=" + filepath.Join(h.dir, "profile")}
	return output(cmd)
}

func (h *host) serverProbe() string { return option(h.current["supervisor.conf"], "http ") }

func (h *host) state() (hostplan.State, error) {
	server, serverErr := systemctl("show --value -p ActiveState " + h.serverUnit())
	sentinel, sentinelErr := systemctl("show --value -p ActiveState " + h.sentinelUnit())
	stopped := []string{"", "inactive", "failed"}
	s := hostplan.State{Host: h.Host, ServerRuns: !slices.Contains(stopped, server), SentinelRuns: !slices.Contains(stopped, sentinel)}
	if !s.ServerRuns {
		s.Problem = h.serverUnit() + " is stopped"
		return s, errors.Join(serverErr, sentinelErr)
	}
	_, err := h.gosentinel("ready")
	s.Ready = err == nil
	if err != nil {
		s.Problem = err.Error()
		_, err = h.gosentinel("ready", "--profile", "none", "--probe", h.serverProbe())
	}
	s.ServerReady = err == nil
	if s.ServerReady {
		master, _, _ := net.SplitHostPort(h.masterAddress())
		s.IsMaster = master == h.Host
	}
	return s, sentinelErr
}

// masterAddress returns "" if no Sentinel responds.
func (h *host) masterAddress() string {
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

func (h *host) configStatus() (status serverd.ConfigStatus, err error) {
	if h.serverProbe() == "" {
		return status, errors.New("supervisor.conf has no http option")
	}
	client := http.Client{Timeout: 3 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Get("http://" + h.serverProbe() + "/config")
	if err != nil {
		return status, err
	}
	defer response.Body.Close()
	err = json.NewDecoder(response.Body).Decode(&status)
	return status, err
}

// exits changes when systemd restarts a service that has exited.
func (h *host) exits() string {
	counts, _ := systemctl("show --value -p NRestarts " + h.serverUnit() + " " + h.sentinelUnit())
	return counts
}

// restart stops the services that need it, and starts all. The server stops first, so that its Sentinel
// can help to move the master.
func (h *host) restart() error {
	err := h.permitScripts()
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
	_, err = systemctl(commands...)
	if err != nil {
		return err
	}
	_, _ = systemctl("reset-failed " + h.serverUnit() + " " + h.sentinelUnit()) // zeroes NRestarts of a unit that is loaded
	_, err = systemctl("enable "+h.serverUnit(), "start "+h.sentinelUnit(), "start --no-block "+h.serverUnit())
	return err
}

// permitScripts lets the Sentinel run programs for as long as the group has scripts. "enable" reloads it.
func (h *host) permitScripts() error {
	path := filepath.Join("/etc/systemd/system", h.sentinelUnit()+".d", "apply-scripts.conf")
	if !h.current.HasScripts() {
		return os.RemoveAll(path)
	}
	err := os.MkdirAll(filepath.Dir(path), 0o755)
	if err != nil {
		return err
	}
	return os.WriteFile(path, []byte("# Written by gosentinel apply, because the group has scripts.\n[Service]\nNoExecPaths=\n"), 0o644)
}

// retire keeps the host's files and data.
func (h *host) retire() error {
	_, err := systemctl("disable --now "+h.serverUnit(), "stop "+h.sentinelUnit()+" gosentinel-backup@"+h.Group+".timer")
	return err
}

func (h *host) forget() error {
	for _, member := range [][2]string{{"sentinel", h.Sentinel}, {"replica", h.Server}} {
		_, err := h.gosentinel("forget", member[0], h.Group, member[1])
		// All remaining hosts are ready, so a Sentinel that was not reached is being removed too.
		isPartial := err != nil && strings.Contains(err.Error(), "incomplete on") && h.MoreRemovals
		if err != nil && !isPartial {
			return fmt.Errorf("cannot remove %s: %w", member[1], err)
		}
	}
	return nil
}
