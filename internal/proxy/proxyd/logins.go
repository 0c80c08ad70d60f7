package proxyd

import (
	"cmp"
	"context"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/rules/logins"
)

const (
	loginSamplePeriod = 2 * time.Second
	// loginMemory keeps a login in the report between the connections of a client that opens one for each request.
	loginMemory = 3 * time.Second
)

// loginReport is what the proxy announces about the passwords in use. The zero value is ready, and safe for concurrent use.
//
// Rule: P-151.
type loginReport struct {
	mu           sync.Mutex
	own, clients []logins.Tag
	report       logins.Report
}

func (r *loginReport) current() logins.Report {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.report
}

// setOwn takes the passwords of the next connections. An open one may have logged in with an earlier password, but never does so again.
func (r *loginReport) setOwn(set *Settings) {
	var tags []logins.Tag
	for _, own := range []serverLogin{{set.User, set.Password}, *set.serverLogin()} {
		if own.password != "" {
			tags = append(tags, logins.TagOf(cmp.Or(own.user, "default"), own.password))
		}
	}
	r.replace(&r.own, tags)
}

func (r *loginReport) replace(part *[]logins.Tag, tags []logins.Tag) {
	r.mu.Lock()
	defer r.mu.Unlock()
	*part = tags
	r.report = logins.NewReport(slices.Concat(r.own, r.clients))
}

// clientLogins has the logins that clients have used within loginMemory.
type clientLogins map[engine.Login]clientLogin

type clientLogin struct {
	usedAt   time.Time
	isTested bool // since it lost its last server connection
}

// advance takes a sample, and returns the logins that have clients and have just lost their last server connection.
func (known clientLogins) advance(now time.Time, sample map[engine.Login]engine.LoginUse) (cutOff []engine.Login) {
	for login, use := range sample { // any order: each for itself
		isCutOff := use.HasClients && !use.IsConnected
		if isCutOff && (use.IsFresh || !known[login].isTested) {
			cutOff = append(cutOff, login)
		}
		known[login] = clientLogin{usedAt: now, isTested: isCutOff}
	}
	maps.DeleteFunc(known, func(_ engine.Login, l clientLogin) bool { return now.Sub(l.usedAt) > loginMemory })
	return cutOff
}

func (known clientLogins) tags() (tags []logins.Tag) {
	for login := range known { // any order: the report sorts them
		tags = append(tags, logins.TagOf(login.Credentials()))
	}
	return tags
}

// watchLogins keeps the report current until ctx ends.
func (t *tracking) watchLogins(ctx context.Context) {
	known, ticker := clientLogins{}, time.NewTicker(loginSamplePeriod)
	defer ticker.Stop()
	var masters []netip.AddrPort
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		if t.dormancy.isDormant() && len(known) == 0 {
			continue // it has no clients, so the workers can sleep
		}
		cutOff := known.advance(time.Now(), t.engine.Logins())
		t.keys.report.replace(&t.keys.report.clients, known.tags())
		previous := masters
		masters = t.masterAddresses(ctx)
		// A failover explains the loss, and the new master must not get another handshake from each proxy (P-124).
		if cutOff != nil && masters != nil && (previous == nil || slices.Equal(masters, previous)) {
			t.closeRevoked(ctx, masters[0], cutOff)
		}
	}
}

func (t *tracking) masterAddresses(ctx context.Context) (masters []netip.AddrPort) {
	state, _ := t.snapshot(ctx, false) // it has no nodes after an error
	for _, n := range state.nodes {
		if n.Addr.IsValid() && !n.Standby {
			masters = append(masters, n.Addr)
		}
	}
	return masters
}

// closeRevoked passes a server's CLIENT KILL USER on to the idle clients whose password no longer works. It makes one
// attempt, to spare a server that is in trouble. A client that it misses is closed at its next command.
//
// Rule: P-152.
func (t *tracking) closeRevoked(ctx context.Context, master netip.AddrPort, cutOff []engine.Login) {
	conn, err := t.keys.dial(ctx, master.String(), t.keys.forClients(master), engine.SlowServerTimeout)
	if err != nil {
		return
	}
	defer conn.Close()
	c := &asker{conn: conn, patience: engine.SlowServerTimeout}
	for _, login := range cutOff {
		v, _ := c.exchange([]byte(login)) // v has an error reply too
		if c.broken {
			return
		}
		if isWrongPassword(v) {
			user, _ := login.Credentials()
			t.log.Warn("closing the clients whose password the server no longer accepts", "user", user, "address", master.String())
			t.engine.CloseClients(login)
		}
	}
}
