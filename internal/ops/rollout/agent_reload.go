package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/survey"
	"gosentinel/internal/wire/acl"
	"gosentinel/internal/wire/command"
)

// reloadTimeout allows for a few saves on a slow disk.
const reloadTimeout = 30 * time.Second

// planSentinel decides whether the running Sentinel reloads its file or restarts, and names the reasons for a restart.
//
// Rule: M-52.
func (h *agent) planSentinel(ctx context.Context, p *Plan, before, after setup) {
	needed, unfinished := h.current.Restarts(after.files), h.unfinished()
	p.SentinelReasons = h.current.SentinelRestartReasons(after.files)
	p.Restarts.Sentinel = needed.Sentinel || unfinished.Sentinel || h.RestartAll
	if p.Restarts.Sentinel || !needed.Reload && !unfinished.Reload {
		return
	}
	// A rollback needs a second reload, so the new files must allow that too.
	err := cmp.Or(h.askSentinel(ctx, before, "SENTINEL", "RELOAD", "CHECK"), after.checkAdminCanReload())
	if err != nil {
		p.Restarts.Sentinel = true
		p.SentinelReasons = []string{"a Sentinel that cannot reload sentinel.conf (" + survey.Reason(err) + ")"}
		return
	}
	p.Restarts.Reload, p.Restarts.Consensus = true, needed.Consensus || unfinished.Consensus
}

func (s setup) checkAdminCanReload() error {
	users := acl.New(command.NewTable(), false)
	_, err := users.Apply(s.sentinel.Users)
	denial, missing := users.DryRun("admin", [][]byte{[]byte("SENTINEL"), []byte("RELOAD")})
	if err != nil || missing != nil || denial != "" || !users.User("admin").Enabled() || s.adminPasswords() == nil {
		return errors.New("the new file has no user admin with a password file and the permission +sentinel|reload")
	}
	return nil
}

func (s setup) adminPasswords() []conf.Secret {
	file := s.sentinel.State.SecretFiles.Find(conf.UserPassFile, "admin")
	if file == nil {
		return nil
	}
	return file.Values
}

// reloadSentinel makes a Sentinel that has kept running use the current files. Its reply confirms the new values.
func (h *agent) reloadSentinel(ctx context.Context) error {
	if !h.Restarts.Reload {
		return nil
	}
	err := h.askSentinel(ctx, h.installed(), "SENTINEL", "RELOAD")
	if err != nil {
		return fmt.Errorf("sentinel.conf: %s", survey.Reason(err))
	}
	return nil
}

// askSentinel sends a command to the host's Sentinel as admin.
func (h *agent) askSentinel(ctx context.Context, s setup, words ...string) error {
	// The Sentinel has the previous password until it reads the new file.
	passwords := slices.Concat(s.adminPasswords(), hostplan.Passwords(h.initial["admin.pass"]), hostplan.Passwords(h.Files["admin.pass"]))
	err := errors.New("admin.pass is missing")
	for _, password := range passwords {
		err = s.askPatiently(ctx, s.sentinelEndpoint(h.Host), conf.Login{User: "admin", Password: password}, words)
		if survey.Code(err) != "WRONGPASS" {
			break
		}
	}
	return err
}

func (s setup) askPatiently(ctx context.Context, to endpoint, login conf.Login, words []string) error {
	client, err := s.client(to, login)
	if err != nil {
		return err
	}
	defer client.Close()
	_, err = client.AskWithin(ctx, reloadTimeout, to.address, words...)
	return err
}
