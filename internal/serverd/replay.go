package serverd

import (
	"context"
	"slices"
	"strings"

	"gosentinel/internal/wire/acl"
)

// permitReplay gives the user "default" the permissions that the server needs to replay the
// transactions in its append-only file (see acl.ServerUser). No client can ever use them.
//
// Rule: M-14.
func (s *supervisor) permitReplay() error {
	s.config.grantDisabledDefault()
	s.reloader.applied = s.config.settings()
	line, rules := s.config.findUser("default")
	user := acl.ReadServerUser(rules)
	if line < 0 || user.Unrestricted() || !user.CanLogIn() {
		return nil
	}
	// Clients use this user, so it is disabled for as long as it has more than its own permissions.
	if !s.config.isOn("appendonly") {
		return nil
	}
	s.defaultRules = rules
	return s.config.addRules("default", append(user.GrantAll(), "off"))
}

func (c *serverConfig) grantDisabledDefault() {
	line, rules := c.findUser("default")
	user := acl.ReadServerUser(rules)
	if line >= 0 && !user.Unrestricted() && !user.CanLogIn() {
		c.lines[line] += " " + strings.Join(user.GrantAll(), " ")
	}
}

// restoreDefaultUser waits until the server has loaded its data, and then gives the user "default"
// its configured rules, if permitReplay has disabled it.
func (s *supervisor) restoreDefaultUser(ctx context.Context) {
	if s.defaultRules == nil {
		return
	}
	s.Log.Info("the restricted user default cannot log in until the server has replayed its append-only file")
	command := slices.Concat([]string{"ACL", "SETUSER", "default", "reset"}, s.defaultRules)
	pending := map[string]*reload{"the rules of the user default": {command: command}}
	for len(pending) > 0 && pause(ctx, fastPoll) {
		info, err := s.info(ctx)
		if err == nil && !info.Loading {
			s.applyReloads(ctx, pending)
		}
	}
}
