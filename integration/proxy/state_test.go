package proxy

import (
	"crypto/sha1"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// A stateCase sets up state on its connections, calls switchover, and checks the state.
type stateCase func(t *testing.T, d *deployment, switchover func())

var stateCases = map[string]stateCase{
	"scripts":                     scriptsSurvive,
	"scripts without SCRIPT LOAD": scriptsFailVisibly,
	"SCAN":                        cursorSurvives("SCAN", "MSET"),
	"SSCAN":                       cursorSurvives("SSCAN {b}set", "SADD {b}set"),
	"HSCAN":                       cursorSurvives("HSCAN {b}hash", "HSET {b}hash"),
	"ZSCAN":                       cursorSurvives("ZSCAN {b}zset", "ZADD {b}zset"),
	"tracking prefixes":           trackingPrefixesSurvive,
	"tracked key":                 trackedKeyIsInvalidated,
	"BLPOP":                       blockedPopRunsOnce("", false),
	"BLPOP without CLIENT":        blockedPopRunsOnce("-@dangerous", true),
	"XREAD":                       blockedStreamReadSurvives,
	"large SUBSCRIBE":             largeSubscriptionSurvives,
	"keyspace notifications":      notificationsSurvive,
	"large WATCH":                 largeWatchStillProtects,
	"MULTI":                       transactionSurvives,
	"WAIT":                        waitResumes,
}

// State that a server holds for a client still works after a switchover. All cases share one.
//
// Rule: P-44, P-48, P-49, P-52.
func TestClientStateSurvivesSwitchover(t *testing.T) {
	t.Parallel()
	const notify = "notify-keyspace-events Eg"
	inBothModes(t, [3]int{1, 0, 0}, func(t *testing.T, d *deployment) { acrossSwitchover(t, d) }, notify)
	t.Run("coordinated", func(t *testing.T) {
		t.Parallel()
		acrossSwitchover(t, deployMaster(t, 1, notify).withProxy(t, "--threads", "2"), "COORDINATED")
	})
}

func acrossSwitchover(t *testing.T, d *deployment, flags ...string) {
	var prepared, finished sync.WaitGroup
	switched := make(chan struct{})
	defer finished.Wait()
	defer close(switched)
	for name, run := range stateCases {
		prepared.Add(1)
		ready := sync.OnceFunc(prepared.Done)
		finished.Go(func() {
			defer ready()
			t.Run(name, func(t *testing.T) {
				run(t, d, func() {
					ready()
					<-switched
				})
			})
		})
	}
	prepared.Wait()
	d.switchover(t, flags...)
	d.connect(t).expect("OK", "SET {b}switched 1")
}

// evalSHA returns the EVALSHA command for a script.
func evalSHA(script string) string { return fmt.Sprintf("EVALSHA %x 1 {b}k", sha1.Sum([]byte(script))) }

// Each check has its own script, so that none loads it for another.
func scriptsSurvive(t *testing.T, d *deployment, switchover func()) {
	c := d.connect(t)
	require.Equal(t, "OK, QUEUED, [1]", c.pipeline("MULTI", "EVAL return(1) 1 {b}k", "EXEC"))
	require.Equal(t, "2, 3, 4", c.pipeline("EVAL return(2) 1 {b}k", "EVAL return(3) 1 {b}k", "EVAL return(4) 1 {b}k"))
	loaded, listed := c.do("SCRIPT LOAD return(5)"), c.do("SCRIPT LOAD return(6)")
	switchover()
	require.Equal(t, "OK, QUEUED, [1]", c.pipeline("MULTI", evalSHA("return(1)"), "EXEC"))
	require.Equal(t, "OK, QUEUED, [2]", c.stepwise("MULTI", evalSHA("return(2)"), "EXEC"))
	require.Equal(t, "OK, OK, QUEUED, [3]", c.stepwise("WATCH {b}unchanged", "MULTI", evalSHA("return(3)"), "EXEC"))
	d.connect(t).expect("4", evalSHA("return(4)"))
	c.expect("5", "EVALSHA", strings.ToUpper(loaded), "1", "{b}k")
	c.expect("[1 0]", "SCRIPT EXISTS", listed, strings.Repeat("0", 40))
}

// Libraries load their scripts again after a reconnect, but not after NOSCRIPT inside EXEC.
func scriptsFailVisibly(t *testing.T, d *deployment, switchover func()) {
	c := d.login(t, d.addUser(t, "-script"))
	c.expect("7", "EVAL return(7) 1 {b}k")
	switchover()
	if got := c.pipeline("MULTI", evalSHA("return(7)"), "EXEC"); got != "OK, QUEUED, [7]" {
		require.Contains(t, got, "NOSCRIPT")
		c.expectClosed()
	}
}

func cursorSurvives(scan, add string) stateCase {
	return func(t *testing.T, d *deployment, switchover func()) {
		prefix := "{b}" + strings.Fields(scan)[0]
		names := numbered(prefix, 2000)
		var args []string
		for _, name := range names {
			if strings.HasPrefix(add, "ZADD") {
				args = append(args, "1", name)
			} else {
				args = append(args, name, "1")
			}
		}
		c, cursor, seen := d.connect(t), "0", map[string]bool{}
		require.NotContains(t, c.do(add, args...), "-")
		step := func() {
			c.send(scan, cursor, "MATCH", prefix+"*", "COUNT", "100")
			v, err := c.readValue()
			require.NoError(t, err)
			require.Len(t, v.Elems, 2, v.Str)
			cursor = v.Elems[0].Str
			for _, name := range testbed.Texts(v.Elems[1]) {
				seen[name] = true
			}
		}
		for len(seen) < len(names)/2 {
			step()
		}
		switchover()
		c = d.connect(t) // a client's pool may continue a scan on any connection
		for cursor != "0" {
			step()
		}
		delete(seen, "1")
		require.Equal(t, len(names), len(seen))
	}
}

// awaitInvalidation reads until key is invalidated. A client that is told to drop its whole cache
// reads the key again, so write runs after each such message too.
func awaitInvalidation(c *wireClient, key string, write func()) {
	c.t.Helper()
	for write(); ; {
		got := c.read()
		require.Regexp(c.t, `^\[invalidate `, got)
		if strings.Contains(got, key) {
			return
		}
		if got == "[invalidate nil]" {
			write()
		}
	}
}

func trackingPrefixesSurvive(t *testing.T, d *deployment, switchover func()) {
	c, writer := d.connect(t), d.connect(t)
	c.do("HELLO 3")
	c.expect("OK", "CLIENT TRACKING ON BCAST PREFIX {b}first:")
	c.expect("OK", "CLIENT TRACKING ON BCAST PREFIX {b}second:")
	switchover()
	for _, key := range []string{"{b}first:1", "{b}second:1"} {
		awaitInvalidation(c, key, func() { writer.expect("OK", "SET", key, "v") })
	}
}

func trackedKeyIsInvalidated(t *testing.T, d *deployment, switchover func()) {
	c := d.connect(t)
	c.do("HELLO 3")
	require.Equal(t, "OK, nil", c.stepwise("CLIENT TRACKING ON", "GET {b}tracked"))
	switchover()
	d.connect(t).expect("OK", "SET {b}tracked v")
	require.Contains(t, []string{"[invalidate nil]", "[invalidate [{b}tracked]]"}, c.read())
}

// Without CLIENT UNBLOCK, the old master may close the connection without a reply. The proxy then
// cannot know that nothing was popped.
func blockedPopRunsOnce(rules string, mayClose bool) stateCase {
	return func(t *testing.T, d *deployment, switchover func()) {
		user := d.addUser(t, rules)
		c, list := d.login(t, user), "{b}list:"+user
		c.send("BLPOP", list, "0")
		d.awaitBlocked(t, user, 1)
		switchover()
		d.connect(t).expect("2", "RPUSH", list, "first", "second")
		reply := c.readOrClosed()
		if mayClose && reply == connectionClosed {
			d.connect(t).expect("[first second]", "LRANGE", list, "0", "-1")
			return
		}
		require.Equal(t, "["+list+" first]", reply)
		c.expect("[second]", "LRANGE", list, "0", "-1")
	}
}

func blockedStreamReadSurvives(t *testing.T, d *deployment, switchover func()) {
	user := d.addUser(t, "-@dangerous")
	c := d.login(t, user)
	c.send("XREAD BLOCK 0 STREAMS {b}stream 0")
	d.awaitBlocked(t, user, 1)
	switchover()
	d.connect(t).expect("1-1", "XADD {b}stream 1-1 f v")
	c.expectNext("[[{b}stream [[1-1 [f v]]]]]")
}

func largeSubscriptionSurvives(t *testing.T, d *deployment, switchover func()) {
	c, publisher, channels := d.connect(t), d.connect(t), numbered("room:", 400)
	c.send("SUBSCRIBE", channels...)
	for i, name := range channels {
		c.expectNext(fmt.Sprintf("[subscribe %s %d]", name, i+1))
	}
	c.expect("[psubscribe hall:* 401]", "PSUBSCRIBE hall:*")
	switchover()
	for _, name := range []string{channels[0], channels[399]} {
		publisher.eventually("["+name+" 1]", "PUBSUB NUMSUB", name)
		publisher.expect("1", "PUBLISH", name, "hello")
		c.expectNext("[message " + name + " hello]")
	}
	c.expect("[pong ]", "PING")
	publisher.expect("1", "PUBLISH hall:1 hello")
	c.expectNext("[pmessage hall:* hall:1 hello]")
}

// Only the master publishes this event, so a subscriber that stays on the former master misses it.
func notificationsSurvive(t *testing.T, d *deployment, switchover func()) {
	const channel = "__keyevent@0__:expire"
	c, writer := d.connect(t), d.connect(t)
	c.expect("[subscribe "+channel+" 1]", "SUBSCRIBE", channel)
	switchover()
	awaitSubscribers(t, d.master(), "NUMSUB", channel, 1)
	awaitSubscribers(t, d.shards[0][1], "NUMSUB", channel, 0)
	writer.expect("["+channel+" 1]", "PUBSUB NUMSUB", channel)
	writer.expect("OK", "SET {b}expiring v EX 1000")
	c.expectNext("[message " + channel + " {b}expiring]")
	c.expect("[pong ]", "PING") // no duplicate
}

// awaitSubscribers connects for each poll, because a Sentinel disconnects a server's clients after a role change.
func awaitSubscribers(t *testing.T, r *testbed.Redis, subcommand, channel string, n int) {
	t.Helper()
	want := "[" + channel + " " + strconv.Itoa(n) + "]"
	fixture.Until(t, replyPatience, func() error {
		counts, err := testbed.Do(r.Addr(), "", "PUBSUB", subcommand, channel)
		if err != nil {
			return err
		}
		got := renderReply(counts)
		if got != want {
			return fmt.Errorf("PUBSUB %s on %s returns %s, want %s", subcommand, r.Name, got, want)
		}
		return nil
	})
}

func largeWatchStillProtects(t *testing.T, d *deployment, switchover func()) {
	c, keys := d.connect(t), numbered("{b}watched:", 400)
	c.expect("OK", "WATCH", keys...)
	require.Equal(t, "OK, QUEUED, [1]", c.stepwise("MULTI", "INCR {b}guarded", "EXEC"))
	c.expect("OK", "WATCH", keys...)
	switchover()
	d.connect(t).expect("OK", "SET", keys[399], "changed")
	require.Equal(t, "OK, QUEUED, nil, 1", c.stepwise("MULTI", "INCR {b}guarded", "EXEC", "GET {b}guarded"))
}

func transactionSurvives(t *testing.T, d *deployment, switchover func()) {
	c := d.connect(t)
	require.Equal(t, "OK, OK, QUEUED", c.stepwise("CLIENT SETNAME worker", "MULTI", "INCR {b}counter"))
	switchover()
	require.Equal(t, "QUEUED, [1 2], worker", c.stepwise("INCR {b}counter", "EXEC", "CLIENT GETNAME"))
}

func waitResumes(t *testing.T, d *deployment, switchover func()) {
	confirmed, unconfirmed := d.connect(t), d.connect(t)
	require.Equal(t, "OK, 1", confirmed.stepwise("SET {b}waited v", "WAIT 1 0"))
	unconfirmed.expect("OK", "SET {b}waited v")
	switchover()
	require.Equal(t, "OK, 1", confirmed.stepwise("SET {b}waited v", "WAIT 1 0"))
	require.Regexp(t, "^(1$|-ERR gosentinel: cannot confirm )", unconfirmed.do("WAIT 1 0"))
	require.Equal(t, "OK, 1", unconfirmed.stepwise("SET {b}waited v", "WAIT 1 0"))
}
