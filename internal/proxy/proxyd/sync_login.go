package proxyd

import (
	"context"
	"errors"
	"strings"
	"time"

	"gosentinel/internal/proxy/commit"
	"gosentinel/internal/rules/syncrep"
)

const (
	loginCheckPeriod = 15 * time.Second
	// loginRecheck is the period while the login is refused, so that a correction shows soon.
	loginRecheck = time.Second
)

// loginCheck tests the proxy's own login in synchronous mode, also while no client is connected.
// The Sentinels do not know that login, so the proxy reports a refusal to them.
//
// Rule: SY-18.
type loginCheck struct {
	subject    loginSubject
	startedAt  time.Time
	dueAt      time.Time
	running    bool
	results    chan error // has room for one
	refusal    string
	reportedAt time.Time
}

// loginSubject is what a result is valid for.
type loginSubject struct {
	master         commit.Lineage
	user, password string
}

// checkLogin takes the result of the last test, and starts the next one if that is due.
func (l *loop) checkLogin(ctx context.Context) {
	c, master := &l.login, l.master
	select {
	case err := <-c.results:
		c.running = false
		c.record(err)
	default:
	}
	if master.Sync == nil {
		c.refusal = ""
	}
	if c.running || master.Sync == nil || !master.Sync.Record.On() || !master.Addr.IsValid() {
		return
	}
	subject := loginSubject{master.Sync.Lineage, master.Sync.User, master.Sync.Password}
	if c.begin(time.Now(), subject, l.dormancy.isDormant()) {
		go func() { c.results <- confirmOn(ctx, l.keys, &master) }()
	}
}

// begin reports whether a test is due, and then records its start. A dormant proxy calls it at a
// random time already.
func (c *loginCheck) begin(now time.Time, subject loginSubject, isDormant bool) bool {
	hasNewLogin := subject.user != c.subject.user || subject.password != c.subject.password
	switch {
	case c.refusal != "", hasNewLogin, c.startedAt.IsZero():
		c.dueAt = c.startedAt.Add(loginRecheck)
	case subject.master != c.subject.master && !isDormant:
		c.dueAt = afterFailover(now)
	}
	c.subject = subject
	if now.Before(c.dueAt) {
		return false
	}
	c.startedAt, c.dueAt, c.running = now, now.Add(loginCheckPeriod), true
	return true
}

// record keeps only refusals. The Sentinels see other failures, such as missing replicas, themselves.
func (c *loginCheck) record(err error) {
	c.refusal = ""
	var failed *commandError
	if !errors.As(err, &failed) {
		return
	}
	text := failed.cause.Error()
	if syncrep.IsDenial(text) || strings.HasPrefix(text, "WRONGPASS") {
		c.refusal = "its master-user needs +info +publish +wait &" + syncrep.Channel + " (" + failed.Error() + ")"
	}
}

// reportRefusal repeats the report, because a Sentinel forgets it after a few seconds.
func (l *loop) reportRefusal() {
	if l.login.refusal == "" || time.Since(l.login.reportedAt) < pollPeriod {
		return
	}
	l.login.reportedAt = time.Now()
	for _, s := range l.sentinels {
		if s.connected() && !s.original && !s.hasPending(askReport) {
			s.ask(askReport, "SENTINEL", "LEASE", l.holder, "1", syncrep.Refusing, l.set.Master, l.login.refusal)
		}
	}
}
