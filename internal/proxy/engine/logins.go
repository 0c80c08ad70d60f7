package engine

import "gosentinel/internal/wire/resp"

// maxFreshLogins bounds the logins that a worker remembers between two calls of Logins.
const maxFreshLogins = 256

// Login is an AUTH command that a server has accepted. It contains a password.
type Login string

// Credentials returns the user and the password.
func (l Login) Credentials() (user, password string) {
	words := resp.FirstWords([]byte(l), 3)
	return identity{login: string(l)}.user(), string(words[len(words)-1])
}

// LoginUse is how a login is in use.
type LoginUse struct {
	HasClients  bool
	IsConnected bool // a server connection has it
	IsFresh     bool // a server has accepted it since the previous call of Logins
}

// Logins returns the logins of the connected clients, and those that clients have used since the
// previous call. A login that only an idle pooled connection still has is not among them.
//
// Rule: P-151.
func (e *Engine) Logins() map[Login]LoginUse {
	uses, connected := map[Login]LoginUse{}, map[string]bool{}
	e.broadcastAndWait(func(w *worker) {
		previous := ""
		w.eachSession(func(s *session) {
			if s.login != "" && s.login != previous { // most clients have the same one
				previous = s.login
				uses[Login(s.login)] = LoginUse{HasClients: true, IsFresh: uses[Login(s.login)].IsFresh}
			}
		})
		for login := range w.freshLogins { // any order: into a map
			uses[login] = LoginUse{HasClients: uses[login].HasClients, IsFresh: true}
		}
		w.freshLogins = nil
		for _, c := range w.conns {
			if c.ready() {
				connected[c.pool.identity.login] = true
			}
		}
	})
	for login, use := range uses { // any order: each for itself
		use.IsConnected = connected[string(login)]
		uses[login] = use
	}
	return uses
}

// noteLogin makes a client count even if it disconnects before the next call of Logins.
func (w *worker) noteLogin(login string) {
	if login == "" || len(w.freshLogins) >= maxFreshLogins {
		return
	}
	if w.freshLogins == nil {
		w.freshLogins = map[Login]struct{}{}
	}
	w.freshLogins[Login(login)] = struct{}{}
}

// CloseClients closes the clients that have a login, each after its pending replies.
//
// Rule: P-152.
func (e *Engine) CloseClients(login Login) {
	e.broadcast(func(w *worker) {
		w.eachSession(func(s *session) {
			if s.login == string(login) {
				s.ending = true
				w.wake(s)
			}
		})
	})
}
