package examine

import (
	"cmp"
	"context"
	"crypto/rand"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/ops/admin"
	"gosentinel/internal/ops/doctor"
	"gosentinel/internal/survey"
)

// failoverWait is how long a pass waits for a failover to end.
//
// Rule: O-73.
const failoverWait = 30 * time.Second

// Examiner collects facts for doctor. It changes nothing, except that its test of permissions
// leaves denials in the ACL LOG of instances.
//
// Rule: O-71.
type Examiner struct {
	First     string // the Sentinel from which the others are discovered
	Sentinels *survey.Asker
	Instances *survey.Asker // nil: they are reached like the Sentinels
	Login     *Login        // for instances; nil means Sentinel's login from Config, or else none
	Access    doctor.Access
	Program   string // the installed name, for suggested commands

	Config     *conf.Config // nil: none was given
	ConfigPath string
	// Unwritable returns why a file's owner cannot rewrite it safely, or "". Config requires it.
	Unwritable func(path string) string

	// Journals is set by Run. It says how far back the journal of each group reaches.
	Journals []string
	// Outages are set by Run, with a line for each group that accepts no writes.
	Outages []string

	salt []byte // for digests of passwords
}

// Login is a user and its password. The zero value does not authenticate.
type Login struct{ User, Password string }

// Run collects the facts twice, and returns the results that both passes share.
//
// Rule: O-70 to O-73.
func (e *Examiner) Run(ctx context.Context, checks []doctor.Check, between time.Duration, progress func(string)) ([]doctor.Result, error) {
	e.salt = []byte(rand.Text())
	if e.Config != nil {
		progress("Testing Sentinel's ACL permissions. No command is executed; denials appear in each instance's ACL LOG.")
	}
	first, err := e.survey(ctx, failoverWait, progress)
	if err != nil {
		return nil, err
	}
	before, at := e.facts(ctx, first), time.Now()
	progress("Checking again in " + between.String() + " to rule out transient conditions.")
	if err := admin.Sleep(ctx, between); err != nil {
		return nil, err
	}
	second, err := e.survey(ctx, failoverWait, progress)
	if err != nil {
		return nil, err
	}
	after, took := e.facts(ctx, second), time.Since(at)
	after.Names, after.TLS = resolveNames(ctx, second), e.certificates(ctx, after)
	before.Names, before.TLS = after.Names, after.TLS
	e.addOneTimeFacts(ctx, before, after, took)
	e.Journals, e.Outages = doctor.JournalReach(after), doctor.Outages(after)
	return doctor.ByCause(after, doctor.Lasting(doctor.Run(before, checks), doctor.Run(after, checks))), ctx.Err()
}

// addOneTimeFacts adds to both passes what is collected only once.
func (e *Examiner) addOneTimeFacts(ctx context.Context, before, after *doctor.Facts, took time.Duration) {
	first := map[serverRef]*doctor.Instance{}
	for k := range before.Instances {
		i := &before.Instances[k]
		first[serverRef{i.Address, i.Master}] = i
	}
	forEach(len(after.Instances), func(k int) {
		i := &after.Instances[k]
		e.testPermissions(ctx, i)
		if isSynchronous(after, i.Master) {
			e.examineSync(ctx, i)
		}
		if b := first[serverRef{i.Address, i.Master}]; b != nil {
			i.Rate = replicationRate(b, i, took)
			b.Rate, b.User, b.Barred, b.Rights = i.Rate, i.User, i.Barred, i.Rights
			b.Commands, b.Barrier = i.Commands, i.Barrier
		}
	})
}

// instanceAsker returns a new Asker for instances, which the caller closes.
func (e *Examiner) instanceAsker(user, password string) *survey.Asker {
	return cmp.Or(e.Instances, e.Sentinels).As(user, password)
}
