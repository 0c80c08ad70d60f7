package serverd

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"gosentinel/internal/sys/children"
	"gosentinel/internal/sys/platform"
)

// child is the server's process.
type child struct {
	*os.Process
	// exited receives its exit status, or 128 plus the signal that ended it.
	exited chan int
}

// outputGrace bounds the wait for the last output of a server that has exited. A process that it has
// started outside its process group can keep the pipe open.
const outputGrace = time.Second

// startChild starts the server with config on its standard input. log receives a copy of its output.
//
// Rule: M-10.
func startChild(program string, args []string, config string, log io.Writer) (*child, error) {
	stdout, outputCopied, err := forwardOutput(log, os.Stdout)
	if err != nil {
		return nil, fmt.Errorf("cannot start the server: %w", err)
	}
	defer stdout.Close()
	stderr, errorsCopied, err := forwardOutput(log, os.Stderr)
	if err != nil {
		return nil, fmt.Errorf("cannot start the server: %w", err)
	}
	defer stderr.Close()
	cmd := exec.Command(program, args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(config), stdout, stderr
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "NOTIFY_SOCKET=") })
	// In its own process group, the server does not get a terminal's Ctrl-C before the master has moved.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	platform.SignalOnParentDeath(cmd.SysProcAttr, syscall.SIGKILL)
	cmd.WaitDelay = outputGrace
	children.AdoptOrphans()
	started := make(chan error)
	exited := make(chan int, 1)
	go func() {
		runtime.LockOSThread() // the kernel kills the child when this thread ends
		err := children.Start(cmd)
		started <- err
		if err == nil {
			status := awaitExit(cmd)
			deadline := time.Now().Add(outputGrace)
			pause(outputCopied, outputGrace)
			pause(errorsCopied, time.Until(deadline))
			exited <- status
		}
	}()
	err = <-started
	if err != nil {
		return nil, fmt.Errorf("cannot start the server: %w", err)
	}
	return &child{cmd.Process, exited}, nil
}

// forwardOutput returns a pipe to both writers. copied ends with its last writer. The copy continues after
// a failed write, as on a full disk, because the server would otherwise block.
func forwardOutput(log, own io.Writer) (pipe *os.File, copied context.Context, err error) {
	output, pipe, err := os.Pipe()
	if err != nil {
		return nil, nil, err
	}
	copied, endCopy := context.WithCancel(context.Background())
	go func() {
		defer endCopy()
		defer output.Close()
		for {
			_, err := io.Copy(io.MultiWriter(log, own), output)
			if err == nil {
				return
			}
		}
	}()
	return pipe, copied, nil
}

// awaitExit returns the server's exit status.
func awaitExit(server *exec.Cmd) int {
	_ = children.Wait(server) // ProcessState has the outcome
	// A background save of a crashed server must not replace a file of the next one.
	_ = syscall.Kill(-server.Process.Pid, syscall.SIGKILL)
	if server.ProcessState == nil {
		return 1
	}
	status := server.ProcessState.Sys().(syscall.WaitStatus)
	if status.Signaled() {
		return 128 + int(status.Signal())
	}
	return status.ExitStatus()
}
