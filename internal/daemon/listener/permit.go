package listener

import (
	"errors"
	"maps"
	"slices"
	"time"

	"gosentinel/internal/wire/acl"
)

// Caller is a client that does not use a RESP connection, such as an HTTP client.
type Caller struct {
	User, Password string
	Named          bool   // it has sent a user and a password
	Local          bool   // it is on this machine
	From, To       string // the remote and the local address
}

// The reasons for refusing a Caller.
var (
	// ErrNoAuth: there is no such user, or the password is wrong, or one is needed.
	ErrNoAuth = errors.New("a username and password are required")
	// ErrProtected means that no password is required, so protected mode refuses remote clients.
	ErrProtected = errors.New("DENIED Redis is running in protected mode")
)

// Permit tells whether a caller may run some commands, each given in its words, by
// the users and rules of this moment. The error is ErrNoAuth, ErrProtected, or says
// NOPERM as a connection would hear it. Refusals are entries of ACL LOG. Any
// goroutine may call it.
//
// Rule: O-16, O-17.
func (s *Server) Permit(who Caller, commands ...[]string) error {
	s.usersMu.Lock()
	defer s.usersMu.Unlock()
	_, err := s.permit(who, commands)
	return err
}

// Admit is Permit for a long-running request. Until release is called, the request counts as
// a client that has run the commands: whatever would close that client calls revoke, before
// the revoking command replies. revoke must not block, and may be called more than once.
//
// Rule: O-16a.
func (s *Server) Admit(who Caller, revoke func(), commands ...[]string) (release func(), err error) {
	// One critical section, so that a change of users either finds the request or precedes the check.
	s.usersMu.Lock()
	defer s.usersMu.Unlock()
	user, err := s.permit(who, commands)
	if err != nil {
		return nil, err
	}
	c := &client{s: s, revoke: revoke, connection: connection{addr: who.From, laddr: who.To, born: s.uptime()}}
	c.user.Store(loginOf(user))
	c.active.Store(int64(c.born))
	for _, words := range commands {
		if words[0] == "psubscribe" {
			c.subs.patterns = map[string]struct{}{words[1]: {}}
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.admitted[c] = struct{}{}
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.admitted, c)
	}, nil
}

// revocable lists what ACL changes and CLIENT KILL apply to: clients, and the requests of Admit.
func (s *Server) revocable() []*client {
	list := s.all()
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.AppendSeq(list, maps.Keys(s.admitted))
}

// permit returns the caller's user. It needs usersMu.
func (s *Server) permit(who Caller, commands [][]string) (*acl.User, error) {
	if s.o.ProtectedMode && s.nopass.Load() && !who.Local {
		return nil, ErrProtected
	}
	deny := func(why acl.Reason, object string) {
		s.aclLog.Add(time.Now().UnixMilli(), why, object, who.User, "addr="+who.From+" name=http")
	}
	if who.User == "" {
		who.User = acl.DefaultUser
	}
	var user *acl.User
	switch {
	case who.Named:
		user = s.o.Users.Authenticate([]byte(who.User), []byte(who.Password))
	case s.open.Load():
		user = s.o.Users.User(acl.DefaultUser)
	}
	if user == nil {
		if who.Named {
			s.stats.deniedAuth.Add(1)
			deny(acl.ReasonAuth, "HTTP")
		}
		return nil, ErrNoAuth
	}
	for _, words := range commands {
		args := make([][]byte, len(words))
		for i, w := range words {
			args[i] = []byte(w)
		}
		cmd, err := s.o.Table.Lookup(args)
		if err != nil {
			return nil, err
		}
		if why, _ := user.Check(cmd, args); why != acl.ReasonNone {
			s.stats.deniedCmd.Add(1)
			cmd = user.Missing(cmd, args)
			deny(why, cmd.FullName)
			return nil, errors.New(acl.DeniedText(user, cmd, why))
		}
	}
	return user, nil
}

// Open reports whether clients currently need no password.
func (s *Server) Open() bool { return s.open.Load() }

// Info is the text of INFO without the section of the loop. Any goroutine may call
// it.
func (s *Server) Info() string {
	return string(s.infoText(nil, allSections&^sentinelSection, ""))
}

// Age is how long ago the loop has turned.
func (s *Server) Age() time.Duration { return s.uptime() - time.Duration(s.beat.Load()) }
