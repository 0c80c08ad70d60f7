package shell

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
)

// Program returns the name of the installed command-line client, or "".
func Program() string {
	for _, name := range []string{"redis-cli", "valkey-cli"} {
		_, err := exec.LookPath(name)
		if err == nil {
			return name
		}
	}
	return ""
}

// ErrNoProgram means that Program has found no client.
var ErrNoProgram = errors.New("neither redis-cli nor valkey-cli is on PATH; install one of them, or on Kubernetes use a server's pod")

// passwordVariables are those from which the clients read a password. valkey-cli prefers its own.
var passwordVariables = []string{"REDISCLI_AUTH", "VALKEYCLI_AUTH"}

// Connection is where the client connects, and how it logs in.
type Connection struct {
	Address        string // host:port, or the path of a Unix socket
	User, Password string
	Options        []string // further options of the client
}

func (c Connection) arguments() []string {
	args := []string{"-s", c.Address}
	host, port, err := net.SplitHostPort(c.Address)
	if err == nil && !strings.HasPrefix(c.Address, "/") {
		args = []string{"-h", host, "-p", port}
	}
	if c.User != "" {
		args = append(args, "--user", c.User)
	}
	return append(args, c.Options...)
}

// environment passes the password, because other users can read a process's arguments.
func (c Connection) environment(inherited []string) []string {
	env := slices.DeleteFunc(slices.Clone(inherited), func(entry string) bool {
		name, _, _ := strings.Cut(entry, "=")
		return slices.Contains(passwordVariables, name)
	})
	if c.Password == "" {
		return env
	}
	for _, name := range passwordVariables {
		env = append(env, name+"="+c.Password)
	}
	return env
}

// Exec replaces this process with the client, which thus gets the terminal, the input and the signals,
// and sets the exit status. It returns only if the client cannot start.
//
// Rule: M-120.
func Exec(program string, c Connection, args []string) error {
	path, err := exec.LookPath(program)
	if err != nil {
		return err
	}
	err = syscall.Exec(path, slices.Concat([]string{program}, c.arguments(), args), c.environment(os.Environ()))
	return fmt.Errorf("cannot run %s: %w", path, err)
}
