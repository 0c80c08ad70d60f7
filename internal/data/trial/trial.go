package trial

import (
	"cmp"
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"runtime"
	"strings"
	"syscall"

	"gosentinel/internal/sys/children"
	"gosentinel/internal/sys/platform"
)

// Server describes a temporary server.
type Server struct {
	Program string
	// Name is the program's first argument, by which it chooses its mode. The default is Program.
	Name    string
	Env     []string // nil for this process's own
	Options []string // override Config
	Config  string
	Dir     string
	User    *syscall.Credential // nil for this process's own
	// Failure begins the error if the server exits.
	Failure string
	// Log, if set, receives the output of Start.
	Log *Log
}

// ExitError says why a temporary server has exited or has not started.
type ExitError struct {
	Failure string
	// Directive is the first word of the rejected line, or "" if the server has named no line.
	Directive string
	Reason    string
}

func (e *ExitError) Error() string {
	if e.Directive == "" {
		return e.Failure + ": " + e.Reason
	}
	return e.Failure + ": " + e.Directive + ": " + e.Reason
}

// Start runs the server until stop is called. If it exits before that, running ends with an *ExitError.
func (s Server) Start(ctx context.Context) (running context.Context, stop func()) {
	running, end := context.WithCancelCause(ctx)
	log := cmp.Or(s.Log, &Log{})
	cmd := s.command(running, log, append([]string{"-"}, s.Options...)...)
	cmd.Stdin = strings.NewReader(s.Config)
	platform.SignalOnParentDeath(cmd.SysProcAttr, syscall.SIGKILL)
	exited := make(chan struct{})
	go func() {
		runtime.LockOSThread() // the kernel kills the server when this thread ends
		err := children.Run(cmd)
		directive, reason := cause(log.String(), err)
		end(&ExitError{Failure: s.Failure, Directive: directive, Reason: reason})
		close(exited)
	}()
	return running, func() {
		end(nil)
		<-exited
	}
}

// Check runs the program under a name such as redis-check-rdb, which makes it that checker.
func (s Server) Check(ctx context.Context, checker, path string) (output string, err error) {
	var log Log
	s.Name = checker
	err = children.Run(s.command(ctx, &log, path))
	return log.String(), err
}

func (s Server) command(ctx context.Context, log *Log, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, s.Program, args...)
	cmd.Args[0] = cmp.Or(s.Name, s.Program)
	cmd.Dir, cmd.Env, cmd.SysProcAttr = s.Dir, s.Env, &syscall.SysProcAttr{Credential: s.User}
	cmd.Stdout, cmd.Stderr = log, log
	return cmd
}

var (
	startupMessage = regexp.MustCompile(`^(oO0|WARNING|<lua> Unable to determine|Configuration loaded|Server initialized)|just started|maxclients|open files|^-+$`)
	// What follows such a message is a crash report, the checker's output or a replica's next attempt.
	finalMessage = regexp.MustCompile(`^(==> |Guru Meditation|Internal error in RDB|Failed trying to load)|crashed by signal`)
	rejectedLine = regexp.MustCompile(`>>> '([^\s']*).*\n(.*)`)
	rejectedRule = regexp.MustCompile(`Error loading ACL rule.*`)
	// Redis 8 takes an unknown directive for a module's, and logs it with its value.
	unknownLine = regexp.MustCompile(`Unresolved Configuration.*\n.*>>> '([^\s']*)`)
	// A rejected ACL rule that names no command, key or channel may be a password.
	secretRule = regexp.MustCompile(`(declaration|rule) '[^-+~&%].*'`)
	// So may a first word with other characters than a directive has, as in a wrapped ACL line or requirepass=x.
	notADirective = regexp.MustCompile(`>>> '[\w.-]*[^\w\s.'-][^\s']*`)
	// So may a word on a line of its own.
	loneWord = regexp.MustCompile(`(?m)>>> '\S*'$`)
)

// cause extracts from a server's log why it has exited. It repeats no value of the configuration.
func cause(log string, err error) (directive, reason string) {
	log = secretRule.ReplaceAllString(log, "$1")
	log = notADirective.ReplaceAllString(log, ">>> '***")
	log = loneWord.ReplaceAllString(log, ">>> '***'")
	unknown, rejected := unknownLine.FindStringSubmatch(log), rejectedLine.FindStringSubmatch(log)
	switch {
	case unknown != nil:
		return unknown[1], "unknown directive"
	case rejected != nil:
		return rejected[1], rejected[2]
	case rejectedRule.MatchString(log):
		return "user", rejectedRule.FindString(log)
	}
	// Any number of harmless warnings can precede the cause, so the last ones count.
	const maxCauses = 3
	var causes []string
	for line := range strings.Lines(log) {
		_, message, isWarning := strings.Cut(strings.TrimSpace(line), " # ")
		if isWarning && !startupMessage.MatchString(message) {
			causes = append(causes, message)
		}
		if finalMessage.MatchString(message) {
			break
		}
	}
	if len(causes) == 0 {
		return "", fmt.Sprintf("%v %.300s", err, strings.Join(strings.Fields(log), " "))
	}
	return "", strings.Join(causes[max(0, len(causes)-maxCauses):], "; ")
}
