package rollout

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"

	"gosentinel/internal/bootstrap"
	"gosentinel/internal/hostplan"
)

const serviceUser = "gosentinel"

// host carries out one request.
type host struct {
	request
	root    *os.Root // confines root's writes, because the services own the files below it
	dir     string   // the group's configuration
	work    string   // relative to root, and deep enough that no command finds a profile in it
	owner   syscall.Credential
	current hostplan.Files
}

// Serve reads one request and writes its response. It finishes its work if the connection is lost.
func Serve(in io.Reader, out io.Writer) error {
	signal.Ignore(syscall.SIGHUP, syscall.SIGPIPE)
	answer := response{Version: protocolVersion}
	h := &host{}
	err := json.NewDecoder(io.LimitReader(in, 4*bootstrap.MaxDirectorySize)).Decode(&h.request)
	if err == nil {
		err = h.open()
	}
	if err == nil {
		err = h.serve(context.Background(), &answer)
	}
	if err != nil {
		answer.Error = err.Error()
	}
	fmt.Fprintln(out)
	return json.NewEncoder(out).Encode(answer)
}

func (h *host) open() error {
	if h.Version != protocolVersion {
		return errors.New("the host has an incompatible version of gosentinel")
	}
	if !bootstrap.IsGroupName(h.Group) {
		return fmt.Errorf("invalid group name %q", h.Group)
	}
	for name := range h.Files {
		if !filepath.IsLocal(name) {
			return fmt.Errorf("invalid file name %q", name)
		}
	}
	account, err := user.Lookup(serviceUser)
	if err != nil {
		return fmt.Errorf("install the gosentinel package first: %w", err)
	}
	uid, _ := strconv.Atoi(account.Uid)
	gid, _ := strconv.Atoi(account.Gid)
	h.owner = syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
	h.dir, h.work = filepath.Join(bootstrap.ConfigRoot, h.Group), filepath.Join(".apply", h.Group+".d")
	syscall.Umask(0o022) // the services must be able to enter these directories
	err = os.MkdirAll(bootstrap.ConfigRoot, 0o755)
	if err == nil {
		h.root, err = os.OpenRoot(bootstrap.ConfigRoot)
	}
	if err != nil {
		return err
	}
	return h.root.MkdirAll(h.work, 0o755)
}

func (h *host) serve(ctx context.Context, answer *response) error {
	lock, err := bootstrap.Lock(h.root, h.work)
	if err != nil {
		return err
	}
	defer lock.Close()
	h.current, err = bootstrap.ReadFiles(h.root.FS(), h.Group)
	if err != nil {
		return fmt.Errorf("cannot read %s: %w", h.dir, err)
	}
	answer.Plan.IsNew = len(h.current) == 0
	answer.State, err = h.state()
	if err != nil {
		return err
	}
	switch h.Action {
	case actionState:
		return nil
	case actionCheck:
		answer.Plan, err = h.check(ctx, answer.State)
		return err
	case actionInstall:
		return h.install(ctx, answer.State)
	case actionStop:
		return h.retire()
	case actionForget:
		return h.forget()
	}
	return fmt.Errorf("unknown action %q", h.Action)
}
