package integration

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/resp"
)

// ward is a deployment with nothing wrong: a master, two replicas and three Sentinels, each
// at an address of its own, with passwords, and a user for Sentinel.
type ward struct {
	t         *testing.T
	redis     []*testbed.Redis
	sentinels []*testbed.Sentinel
	hook      string // the notification script
}

const (
	wardPass  = "between-instances"
	guardPass = "of-sentinel"
	// guardRules are what the documentation gives the user of Sentinel.
	guardRules = "allchannels +multi +slaveof +ping +exec +subscribe +config|rewrite +publish +info +client|setname +client|kill +script|kill"
)

func newWard(t *testing.T, bed *testbed.Bed) *ward {
	t.Helper()
	w := &ward{t: t, hook: filepath.Join(bed.Dir, "hook.sh")}
	require.NoError(t, os.WriteFile(w.hook, []byte("#!/bin/sh\n"), 0o755))
	for i := 1; i <= 3; i++ {
		host := fmt.Sprintf("127.77.1.%d", i)
		o := testbed.RedisOptions{Host: host, Pass: wardPass, Lines: []string{
			"maxmemory 1gb",
			"replica-announce-ip " + host, "min-replicas-to-write 1", "busy-reply-threshold 500",
			"user sentinel on >" + guardPass + " " + guardRules, "user default on >" + wardPass + " ~* &* +@all",
		}}
		if i > 1 {
			o.Master = w.redis[0]
		}
		r, err := bed.Redis(fmt.Sprintf("redis%d", i), o)
		require.NoError(t, err)
		w.redis = append(w.redis, r)
	}
	for i := 1; i <= 3; i++ {
		host := fmt.Sprintf("127.77.2.%d", i)
		s, err := bed.Sentinel(fmt.Sprintf("sentinel%d", i), testbed.SentinelOptions{Host: host, Lines: []string{
			"sentinel announce-ip " + host, fmt.Sprintf("sentinel monitor mm %s %d 2", w.redis[0].Host, w.redis[0].Port),
			"sentinel down-after-milliseconds mm 4000", "sentinel auth-user mm sentinel", "sentinel auth-pass mm " + guardPass,
			"sentinel notification-script mm " + w.hook,
		}})
		require.NoError(t, err)
		w.sentinels = append(w.sentinels, s)
	}
	w.settle()
	return w
}

// settle waits until all see each other.
func (w *ward) settle() {
	w.t.Helper()
	for _, s := range w.sentinels {
		fixture.Until(w.t, time.Minute, func() error { return s.Sees("mm", 2, 2) })
	}
}

// finding is what doctor tells programs of one.
type finding struct{ Check, Severity, Subject, Sentence, Fix string }

// doctor runs the sub-command with the file of the first Sentinel, and gives its findings, how
// each begins and its fix, and what was not checked.
func (w *ward) doctor(args ...string) (told []string, fixes map[string]string, unchecked []string) {
	w.t.Helper()
	first := w.sentinels[0]
	args = append([]string{"doctor", "-o", "json", "-h", first.Host, "-p", fmt.Sprint(first.Port), "--config", first.Conf}, args...)
	cmd := exec.Command(fixture.Programs.Ours, args...)
	cmd.Env = append(os.Environ(), "REDISCLI_INSTANCE_AUTH="+wardPass)
	out, err := cmd.Output()
	var d struct {
		Findings   []finding
		NotChecked []struct{ Check, Why string } `json:"not_checked"`
	}
	require.NoError(w.t, json.Unmarshal(out, &d), "%s %v", out, err)
	require.NotContains(w.t, string(out), wardPass)
	require.NotContains(w.t, string(out), guardPass)
	fixes = map[string]string{}
	worst := false
	for _, f := range d.Findings {
		told = append(told, f.Check+" "+w.name(f.Subject))
		fixes[f.Check] += w.name(f.Fix) + "\n"
		worst = worst || f.Severity == "error"
	}
	for _, u := range d.NotChecked {
		unchecked = append(unchecked, u.Check+": "+u.Why)
	}
	require.Equal(w.t, worst, err != nil, "the exit status: %v, %s", err, out)
	slices.Sort(told)
	return told, fixes, unchecked
}

// name puts r1, r2… and s1, s2… in the place of addresses.
func (w *ward) name(text string) string {
	for i, r := range w.redis {
		text = strings.NewReplacer(r.Addr(), fmt.Sprintf("r%d", i+1), fmt.Sprintf("-h %s -p %d", r.Host, r.Port), fmt.Sprintf("-h r%d", i+1)).Replace(text)
	}
	for i, s := range w.sentinels {
		text = strings.NewReplacer(s.Addr(), fmt.Sprintf("s%d", i+1), fmt.Sprintf("-h %s -p %d", s.Host, s.Port), fmt.Sprintf("-h s%d", i+1)).Replace(text)
	}
	return text
}

// do sends a command to some instances or Sentinels.
func do[N interface {
	Do(args ...string) (resp.Value, error)
}](w *ward, command string, nodes ...N) {
	w.t.Helper()
	for _, n := range nodes {
		_, err := n.Do(strings.Fields(command)...)
		require.NoError(w.t, err, command)
	}
}

// state is what no examination may change: roles, settings and data.
func (w *ward) state() (all []string) {
	w.t.Helper()
	for _, r := range w.redis {
		role, master, _, err := r.Role()
		require.NoError(w.t, err)
		config, err := r.Do("CONFIG", "GET", "*")
		require.NoError(w.t, err)
		data, err := r.Do("GET", "k")
		require.NoError(w.t, err)
		file, err := os.ReadFile(r.Conf)
		require.NoError(w.t, err)
		all = append(all, fmt.Sprint(role, master, config, data, string(file)))
	}
	return all
}

// A sound deployment has no finding, and being examined changes nothing. What is then planted in
// it is found.
//
// Rule: O-70, O-71, O-72.
func TestDoctor(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	w := newWard(t, bed)
	do(w, "SET k v", w.redis[0])
	for _, r := range w.redis[1:] {
		fixture.Until(t, time.Minute, func() error {
			if v, err := r.Do("GET", "k"); err != nil || v.Str != "v" {
				return fmt.Errorf("%v, %v", v, err)
			}
			return nil
		})
	}
	before := w.state()
	told, _, unchecked := w.doctor()
	require.Empty(t, told)
	require.Empty(t, unchecked)
	require.Equal(t, before, w.state())

	w.plantSettings()
	w.plantPeople(bed)
	w.plantTwo()
}

// plantSettings changes what can be changed at run time without disturbing anybody, all at
// once: each is found, with its own fix, and nothing else.
//
// Rule: O-70, O-72, O-74.
func (w *ward) plantSettings() {
	t, r, s := w.t, w.redis, w.sentinels
	do(w, "CONFIG SET masterauth other", r[0])
	do(w, "ACL SETUSER sentinel -slaveof", r[1])
	do(w, "CONFIG SET replica-read-only no", r[2])
	do(w, "CONFIG SET min-replicas-to-write 0", r[1])
	do(w, "CONFIG SET busy-reply-threshold 5000", r[2])
	do(w, "CONFIG SET replica-serve-stale-data no", r[2])
	do(w, "CONFIG SET replica-priority 0", r[1], r[2])
	do(w, "SENTINEL SET mm parallel-syncs 2", s...)
	do(w, "SENTINEL SET mm failover-timeout 5000", s[2])
	do(w, "SENTINEL SET mm quorum 3", s...)
	require.NoError(t, os.Chmod(w.hook, 0o644))
	do(w, "CONFIG SET repl-backlog-size 16384", r[0])
	stop := w.write()
	for _, one := range s {
		fixture.Until(t, time.Minute, func() error { return priorities(one, "0") })
	}
	told, fixes, _ := w.doctor()
	stop()
	require.Equal(t, []string{"backlog r1", "disagree-settings mm", "down-after mm", "full-parallel mm", "priority-zero mm", "quorum-setting mm", "rejoin-auth r1",
		"scripts s1", "scripts s2", "scripts s3", "sentinel-acl r2", "unfenced mm", "writable-replica r3"}, told)
	for check, fix := range map[string]string{
		"backlog":           "redis-cli -h r1 CONFIG SET repl-backlog-size ",
		"disagree-settings": "redis-cli -h s3 SENTINEL SET mm failover-timeout 180000\n",
		"down-after":        "SENTINEL SET mm down-after-milliseconds 5000\n",
		"priority-zero":     "redis-cli -h r3 CONFIG SET replica-priority 100\n",
		"quorum-setting":    "redis-cli -h s2 SENTINEL SET mm quorum 2\n",
		"rejoin-auth":       "redis-cli -h r1 CONFIG SET masterauth \"${MASTERAUTH:?}\"\n",
		"scripts":           "chmod +x " + w.hook,
		"sentinel-acl":      "redis-cli -h r2 ACL SETUSER sentinel +slaveof\n",
		"unfenced":          "redis-cli -h r2 CONFIG SET min-replicas-to-write 1\n",
		"writable-replica":  "redis-cli -h r3 CONFIG SET replica-read-only yes\n",
	} {
		require.Contains(t, fixes[check], fix)
	}

	require.NoError(t, os.Chmod(w.hook, 0o755)) // first, as each change is told to it
	do(w, "CONFIG SET masterauth "+wardPass, r[0])
	do(w, "ACL SETUSER sentinel +slaveof", r[1])
	do(w, "CONFIG SET replica-read-only yes", r[2])
	do(w, "CONFIG SET min-replicas-to-write 1", r[1])
	do(w, "CONFIG SET busy-reply-threshold 500", r[2])
	do(w, "CONFIG SET replica-serve-stale-data yes", r[2])
	do(w, "CONFIG SET replica-priority 100", r[1], r[2])
	do(w, "SENTINEL SET mm parallel-syncs 1", s...)
	do(w, "SENTINEL SET mm failover-timeout 180000", s[2])
	do(w, "SENTINEL SET mm quorum 2", s...)
	do(w, "CONFIG SET repl-backlog-size 1048576", r[0])
	for _, one := range s {
		fixture.Until(t, time.Minute, func() error { return priorities(one, "100") })
	}
}

// write has the master take some kilobytes a second until stop is called.
func (w *ward) write() (stop func()) {
	done, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		tick := time.NewTicker(100 * time.Millisecond)
		defer tick.Stop()
		for {
			select {
			case <-done:
				return
			case <-tick.C:
				_, _ = w.redis[0].Do("SET", "k", strings.Repeat("v", 1000)) // one that fails is made up for by the next
			}
		}
	}()
	return func() { close(done); <-ended }
}

// priorities reports by nil that a Sentinel has heard this priority of all replicas.
func priorities(s *testbed.Sentinel, want string) error {
	v, err := s.Do("SENTINEL", "REPLICAS", "mm")
	if err != nil {
		return err
	}
	for _, e := range v.Elems {
		if got := reply.FieldsOf(e)["slave-priority"]; got != want {
			return fmt.Errorf("%s has heard of priority %s", s.Name, got)
		}
	}
	return nil
}

// down reports by nil that a Sentinel cannot use a replica or another Sentinel.
func down(s *testbed.Sentinel, kind, address string) error {
	v, err := s.Do("SENTINEL", kind, "mm")
	if err != nil {
		return err
	}
	for _, e := range v.Elems {
		if f := reply.FieldsOf(e); f["ip"]+":"+f["port"] == address && strings.Contains(f["flags"], "down") {
			return nil
		}
	}
	return fmt.Errorf("%s takes %s for up", s.Name, address)
}

// plantPeople changes who watches what, who is let in, and who can write.
//
// Rule: O-70, O-74.
func (w *ward) plantPeople(bed *testbed.Bed) {
	t, r, s := w.t, w.redis, w.sentinels
	lone, err := bed.Redis("redis4", testbed.RedisOptions{Host: "127.77.1.4", Pass: wardPass, Lines: []string{
		"maxmemory 1gb",
		"rename-command SLAVEOF hidden", "min-replicas-to-write 1", "busy-reply-threshold 500",
		"user sentinel on >" + guardPass + " " + guardRules, "user default on >" + wardPass + " ~* &* +@all",
	}})
	require.NoError(t, err)
	w.redis = append(w.redis, lone)
	for name, at := range map[string]*testbed.Redis{"lone": lone, "twin": r[0]} {
		do(w, fmt.Sprintf("SENTINEL MONITOR %s %s %d 2", name, at.Host, at.Port), s...)
		do(w, "SENTINEL SET "+name+" auth-user sentinel auth-pass "+guardPass, s...)
	}
	do(w, "ACL SETUSER sentinel resetpass >another", r[2])
	do(w, "CLIENT KILL USER sentinel", r[2]) // who is logged in stays so
	do(w, "ACL SETUSER default resetpass >secret", s[2])
	s[2].Pass = "secret"
	do(w, "CLIENT KILL TYPE normal", s[2])
	dir := filepath.Dir(s[1].Conf)
	require.NoError(t, os.Rename(dir, dir+".gone"))
	_, err = s[1].Do("SENTINEL", "SET", "mm", "failover-timeout", "180000")
	require.ErrorContains(t, err, "Failed to save")
	for _, one := range s[:2] {
		fixture.Until(t, time.Minute, func() error { return down(one, "SENTINELS", s[2].Addr()) })
		fixture.Until(t, time.Minute, func() error { return down(one, "REPLICAS", r[2].Addr()) })
	}
	told, fixes, _ := w.doctor()
	require.Equal(t, []string{"crossed-masters r1", "no-candidate lone", "peer-auth s3", "renamed-commands r4", "save-failing s2",
		"sentinel-auth r3", "sentinel-auth r3", "server-drift r3", "server-drift r3", "writes-refused lone"}, told, "r3 is one of both, mm and twin")
	for check, fix := range map[string]string{
		"crossed-masters":  "redis-cli -h s1 SENTINEL REMOVE twin\n",
		"no-candidate":     "replicaof 127.77.1.4 ",
		"peer-auth":        "redis-cli -h s2 SENTINEL CONFIG SET sentinel-pass \"${SENTINEL_PASS:?}\"\n",
		"renamed-commands": "SENTINEL SET lone rename-command SLAVEOF ",
		"save-failing":     "state-config-file",
		"sentinel-auth":    "redis-cli -h r3 ACL SETUSER sentinel on '>'\"${AUTH_PASS:?}\"\n",
	} {
		require.Contains(t, fixes[check], fix)
	}
	require.NoError(t, os.Rename(dir+".gone", dir))
	do(w, "SENTINEL REMOVE lone", s...)
	do(w, "SENTINEL REMOVE twin", s...)
	do(w, "ACL SETUSER sentinel resetpass >"+guardPass, r[2])
}

// plantTwo leaves two Sentinels, which know of no third.
//
// Rule: O-70, O-74.
func (w *ward) plantTwo() {
	t, s := w.t, w.sentinels
	require.True(t, s[2].Stop(time.Minute))
	do(w, "SENTINEL RESET mm", s[:2]...)
	for _, one := range s[:2] {
		fixture.Until(t, time.Minute, func() error { return one.Sees("mm", 2, 1) })
	}
	told, fixes, _ := w.doctor()
	require.Equal(t, []string{"few-sentinels mm"}, told)
	require.Contains(t, fixes["few-sentinels"], "sentinel monitor mm 127.77.1.1 ")
}
