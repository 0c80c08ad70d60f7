package process

import (
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"syscall"

	"gosentinel/internal/sys/platform"
)

// RoleEnv is the environment variable that tells a re-executed child its role: the daemon
// started by Daemonize, or a supervised proxy.
const RoleEnv = "GOSENTINEL_DAEMON"

const (
	daemonPlain     = "1"
	daemonWithStdin = "stdin"
)

// Inherited is what the child of Daemonize receives from its parent.
type Inherited struct {
	Daemon bool      // this process was started by Daemonize
	Stdin  io.Reader // what the parent read from standard input, or nil
}

// TakeInherited reads RoleEnv and unsets it, so that scripts do not inherit it.
func TakeInherited() Inherited {
	mark := os.Getenv(RoleEnv)
	_ = os.Unsetenv(RoleEnv)
	switch mark {
	case daemonPlain:
		return Inherited{Daemon: true}
	case daemonWithStdin:
		return Inherited{Daemon: true, Stdin: os.NewFile(3, "stdin")}
	default:
		return Inherited{}
	}
}

// Daemonize re-executes the program with args in a new session, with dir as its working
// directory and its standard streams on /dev/null. If stdin is not nil, the child receives it
// through Inherited. The caller should then exit.
//
// Rule: C-124, C-125.
func Daemonize(args []string, dir string, stdin []byte) error {
	cmd := &exec.Cmd{
		Path:        platform.Executable(),
		Args:        args,
		Dir:         dir,
		Env:         append(os.Environ(), RoleEnv+"="+daemonPlain),
		SysProcAttr: &syscall.SysProcAttr{Setsid: true},
	}
	if stdin == nil {
		return cmd.Start()
	}
	r, w, err := os.Pipe()
	if err != nil {
		return err
	}
	defer r.Close()
	defer w.Close()
	cmd.Env = append(os.Environ(), RoleEnv+"="+daemonWithStdin)
	cmd.ExtraFiles = []*os.File{r}
	if err := cmd.Start(); err != nil {
		return err
	}
	if _, err := io.Copy(w, bytes.NewReader(stdin)); err != nil && !errors.Is(err, syscall.EPIPE) {
		return err
	}
	return nil
}
