package rollout

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"gosentinel/conf"
	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/survey"
)

// pendingPassword describes a running program that does not use the requested password files yet, or returns "".
//
// Rule: M-131.
func (h *agent) pendingPassword(ctx context.Context) string {
	s := h.installed()
	for _, name := range h.PasswordFiles {
		for _, to := range h.checkersOf(s, name) {
			err := h.checkLogins(ctx, s, to, name)
			if err != nil {
				return to.address + " " + err.Error()
			}
		}
	}
	if !slices.Contains(h.PasswordFiles, "replica.pass") {
		return ""
	}
	// An established replication link would hide an outdated masterauth until the next failover.
	for _, server := range s.servers {
		to := s.endpointOf(server)
		value, err := s.askWithAdminLogin(ctx, to, "CONFIG", "GET", "masterauth")
		if err != nil {
			return fmt.Sprintf("cannot read masterauth of %s as admin: %s", to.address, survey.Reason(err))
		}
		if survey.FieldsOf(value)["masterauth"] != s.replicaPassword().Reveal() {
			return to.address + " does not send the first password in replica.pass"
		}
	}
	return ""
}

// checkersOf returns the programs of this host that check the passwords in a file.
func (h *agent) checkersOf(s setup, name string) (checkers []endpoint) {
	if s.files.SentinelChecks(name) {
		checkers = append(checkers, s.sentinelEndpoint(h.Host))
	}
	if s.files.ServerChecks(name) {
		for _, server := range s.servers {
			checkers = append(checkers, s.endpointOf(server))
		}
	}
	return checkers
}

// checkLogins requires that every password in a file works, and none that this connection has removed from it.
func (h *agent) checkLogins(ctx context.Context, s setup, to endpoint, name string) error {
	user, current := strings.TrimSuffix(name, ".pass"), hostplan.Passwords(h.current[name])
	removed := slices.DeleteFunc(hostplan.Passwords(h.initial[name]), func(p conf.Secret) bool { return slices.Contains(current, p) })
	for k, password := range slices.Concat(current, removed) {
		_, err := s.ask(ctx, to, conf.Login{User: user, Password: password}, "PING")
		code := survey.Code(err)
		isAccepted := err == nil || code == "NOPERM" // the user may lack PING
		switch {
		case !isAccepted && code != "WRONGPASS":
			return fmt.Errorf("does not complete a login as %s: %s", user, survey.Reason(err))
		case !isAccepted && k < len(current):
			return fmt.Errorf("rejects password %d in %s; check that the user %s is on", k+1, name, user)
		case isAccepted && k >= len(current):
			return fmt.Errorf("still accepts an old password of %s; check that no other line gives it to that user", user)
		}
	}
	return nil
}
