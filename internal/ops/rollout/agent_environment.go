package rollout

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"

	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/wire/syntax"
	"gosentinel/replication"
)

// systemdPath is the PATH of a service if systemd reports none.
const systemdPath = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// serviceEnvironment returns the variables of the server's unit with these files. Later entries override earlier ones.
func (h *agent) serviceEnvironment(files hostplan.Files) []string {
	manager, _ := h.systemctl("show-environment") // state reports a systemctl that fails
	text, _ := h.systemctl("show --value -p Environment " + h.serverUnit())
	unit, _ := syntax.Words(text)
	return slices.Concat([]string{systemdPath}, assignments([]byte(manager)), unit, assignments(files["server.env"]))
}

// assignments reads lines of NAME=VALUE. systemd accepts quotes around a value, and prints them as $'...'.
func assignments(text []byte) (variables []string) {
	for _, line := range hostplan.Directives(text) {
		name, value, isAssignment := strings.Cut(line, "=")
		value = strings.TrimPrefix(strings.TrimSpace(value), "$'")
		if isAssignment && !strings.HasPrefix(name, ";") {
			variables = append(variables, strings.TrimSpace(name)+"="+strings.Trim(value, `"'`))
		}
	}
	return variables
}

// asService calls run with the server's program, while this process has the environment of the server's
// unit. The login's PATH, locale and TMPDIR say nothing about the service. run must start nothing as root,
// because the service's user can write server.env.
//
// Rule: M-63.
func (h *agent) asService(files hostplan.Files, run func(program string) error) error {
	service := h.serviceEnvironment(files)
	defer setEnvironment(os.Environ())
	setEnvironment(service)
	os.Unsetenv("TMPDIR") // the unit's may not exist before its first start
	name := files.Option("server.env", "SERVER=")
	program, err := exec.LookPath(name)
	if err != nil {
		return fmt.Errorf("server.env: the service cannot find the program %q; install it in %s, or set SERVER to its absolute path", name, os.Getenv("PATH"))
	}
	return run(program)
}

func setEnvironment(variables []string) {
	os.Clearenv()
	for _, variable := range variables {
		name, value, _ := strings.Cut(variable, "=")
		_ = os.Setenv(name, value) // systemd ignores an invalid name too
	}
}

// programVersion returns the zero value if the program in server.env reports none.
func (h *agent) programVersion(ctx context.Context, files hostplan.Files) replication.Version {
	var out []byte
	_ = h.asService(files, func(program string) (err error) { // the check reports a program that does not run
		cmd := exec.CommandContext(ctx, program, "--version")
		cmd.Dir, cmd.SysProcAttr = "/", &syscall.SysProcAttr{Credential: &h.owner}
		out, err = cmd.Output()
		return err
	})
	product, number, _ := strings.Cut(strings.ToLower(string(out)), " server v=")
	return replication.VersionOf(map[string]string{product + "_version": number})
}
