package proxy

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/guard"
)

// switched is a planned switch: leases are given back, the old master ends all
// connections, and there is a lease on the new one.
func (b *bench) switched(from, to *master, epoch uint64) {
	b.t.Helper()
	b.show(from, epoch-1, lease, false)
	b.until(func(in guard.Passed) bool { return in.Drained })
	from.hangUp()
	b.show(to, epoch, lease, true)
}

// Rule: P-44, P-50, P-55: who is owed nothing sees nothing of a switch.
func TestIdleClientsSeeNothingOfASwitch(t *testing.T) {
	b, m, next := newBench(t, Options{}), newMaster(t), newMaster(t)
	b.show(m, 1, lease, true)
	c := b.client()
	c.sends("SELECT 3", "SET a 1")
	m.is("SELECT 3").answer("+OK\r\n")
	m.is("SET a 1").answer("+OK\r\n")
	c.gets("+OK\r\n", "+OK\r\n")
	b.switched(m, next, 2)
	c.sends("SET a 2")
	next.is("SELECT 3").answer("+OK\r\n")
	next.is("SET a 2").answer("+OK\r\n")
	c.gets("+OK\r\n")
	m.idles()
}

// Rule: P-44: nothing of a transaction is executed at either master, and it fails as
// transactions fail.
func TestTransactionsAtASwitch(t *testing.T) {
	b, m, next := newBench(t, Options{}), newMaster(t), newMaster(t)
	b.show(m, 1, lease, true)
	multi, watch := b.client(), b.client()
	multi.sends("MULTI", "SET a 1")
	m.is("MULTI").answer("+OK\r\n")
	m.is("SET a 1").answer("+QUEUED\r\n")
	multi.gets("+OK\r\n", "+QUEUED\r\n")
	watch.sends("WATCH a")
	m.is("WATCH a").answer("+OK\r\n")
	watch.gets("+OK\r\n")

	b.show(m, 1, lease, false) // both may be finished still: nothing is drained
	m.hangUp()
	b.show(next, 2, lease, true)
	multi.sends("SET b 1", "EXEC")
	multi.gets("+QUEUED\r\n", "-EXECABORT gosentinel: the master changed; transaction not executed\r\n")
	watch.sends("GET a", "MULTI", "SET a 2", "EXEC", "SET a 3")
	next.is("GET a").answer("$1\r\n1\r\n")
	next.is("SET a 3").answer("+OK\r\n")
	watch.gets("$1\r\n1\r\n", "+OK\r\n", "+QUEUED\r\n", "*-1\r\n", "+OK\r\n")
	multi.sends("MULTI", "EXEC")
	next.is("MULTI").answer("+OK\r\n")
	next.is("EXEC").answer("*0\r\n")
	multi.gets("+OK\r\n", "*0\r\n")
}

// Rule: P-26, P-44: a transaction that has begun may end while the lease lasts.
func TestATransactionMayEndBeforeASwitch(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	b.show(m, 1, lease, true)
	c := b.client()
	c.sends("MULTI")
	m.is("MULTI").answer("+OK\r\n")
	c.gets("+OK\r\n")
	b.show(m, 1, lease, false)
	c.sends("SET a 1", "EXEC")
	m.is("SET a 1").answer("+QUEUED\r\n")
	m.is("EXEC").answer("*1\r\n+OK\r\n")
	c.gets("+QUEUED\r\n", "*1\r\n+OK\r\n")
	b.until(func(in guard.Passed) bool { return in.Drained })
}

// Rule: P-26, P-44, P-54: one that ends too late waits for the next master, though what was
// before its end is answered.
func TestATransactionThatEndsTooLate(t *testing.T) {
	b, m, next := newBench(t, Options{}), newMaster(t), newMaster(t)
	b.show(m, 1, lease, true)
	c := b.client()
	c.sends("WATCH a")
	m.is("WATCH a").answer("+OK\r\n")
	c.gets("+OK\r\n")
	b.showLease(m, 1, lease, false, false)
	b.until(func(in guard.Passed) bool { return in.Drained })
	b.calm()
	c.sends("MULTI", "EXEC")
	b.held()
	m.is("MULTI").answer("+OK\r\n")
	c.gets("+OK\r\n")
	b.pass(sweepPeriod)
	b.showLease(m, 1, lease, false, false)
	b.show(next, 2, lease, true)
	c.gets("*-1\r\n")
	m.idles()
}

// Rule: P-44: who waits for an element waits on at the next master, and what the former one
// still gives him is not lost.
func TestBlockedClientsAtASwitch(t *testing.T) {
	b, m, next := newBench(t, Options{}), newMaster(t), newMaster(t)
	b.show(m, 1, lease, true)
	c, lucky := b.client(), b.client()
	c.sends("BLPOP a 0")
	first := m.is("BLPOP a 0")
	lucky.sends("BLPOP b 0")
	second := m.is("BLPOP b 0")
	b.show(m, 1, lease, false)
	for range 2 {
		o := <-m.asked
		require.True(t, strings.HasPrefix(o.text, "CLIENT UNBLOCK "), o.text)
		if o.text == "CLIENT UNBLOCK "+itoa(first.on) {
			first.answer("*-1\r\n")
		} else {
			second.answer("*2\r\n$1\r\nb\r\n$1\r\n1\r\n") // it came just before
		}
		o.answer(":1\r\n")
	}
	lucky.gets("*2\r\n$1\r\nb\r\n$1\r\n1\r\n")
	b.until(func(in guard.Passed) bool { return in.Drained })
	b.show(next, 2, lease, true)
	next.is("BLPOP a 0").answer("*2\r\n$1\r\na\r\n$1\r\n2\r\n")
	c.gets("*2\r\n$1\r\na\r\n$1\r\n2\r\n")
}

// Rule: P-44: a subscriber is subscribed again, each time, without a word.
func TestSubscribersAtASwitch(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	b.show(m, 1, lease, true)
	c := b.client()
	c.sends("SUBSCRIBE x y")
	m.is("SUBSCRIBE x y").answer("*3\r\n$9\r\nsubscribe\r\n$1\r\nx\r\n:1\r\n*3\r\n$9\r\nsubscribe\r\n$1\r\ny\r\n:2\r\n")
	c.gets("*3\r\n$9\r\nsubscribe\r\n$1\r\nx\r\n:1\r\n", "*3\r\n$9\r\nsubscribe\r\n$1\r\ny\r\n:2\r\n")
	for epoch := uint64(2); epoch < 5; epoch++ {
		next := newMaster(t)
		b.switched(m, next, epoch)
		o := next.is("subscribe x y")
		o.answer("*3\r\n$9\r\nsubscribe\r\n$1\r\nx\r\n:1\r\n*3\r\n$9\r\nsubscribe\r\n$1\r\ny\r\n:2\r\n")
		o.answer("*3\r\n$7\r\nmessage\r\n$1\r\nx\r\n$1\r\n1\r\n")
		c.gets("*3\r\n$7\r\nmessage\r\n$1\r\nx\r\n$1\r\n1\r\n")
		b.pass(2 * hold) // each switch has the whole time
		m = next
	}
}

// Rule: P-44, P-57: a subscriber waits for a master that cannot be reached at once.
func TestSubscribersWaitForTheNextMaster(t *testing.T) {
	b, m, next := newBench(t, Options{}), newMaster(t), newMaster(t)
	b.show(m, 1, lease, true)
	c := b.client()
	c.sends("SUBSCRIBE x")
	m.is("SUBSCRIBE x").answer("*3\r\n$9\r\nsubscribe\r\n$1\r\nx\r\n:1\r\n")
	c.gets("*3\r\n$9\r\nsubscribe\r\n$1\r\nx\r\n:1\r\n")
	next.becomes(isReplica)
	b.show(m, 1, lease, false)
	b.until(func(in guard.Passed) bool { return in.Drained })
	b.calm()
	b.show(next, 2, lease, true)
	b.held() // for the connection …
	b.held() // … which leads to no master
	b.held()
	b.show(next, 2, lease, true) // he tries again, which is too early
	next.becomes(isMaster)
	b.pass(retryFirst + sweepPeriod)
	next.is("subscribe x").answer("*3\r\n$9\r\nsubscribe\r\n$1\r\nx\r\n:1\r\n*3\r\n$7\r\nmessage\r\n$1\r\nx\r\n$1\r\n1\r\n")
	c.gets("*3\r\n$7\r\nmessage\r\n$1\r\nx\r\n$1\r\n1\r\n")
}

// Rule: P-44, P-51: what a crash leaves open is closed, what can only have been read is
// read again, and who was owed nothing stays.
func TestACrash(t *testing.T) {
	b, m, next := newBench(t, Options{}), newMaster(t), newMaster(t)
	b.show(m, 1, lease, true)
	writer, reader, idle, both := b.client(), b.client(), b.client(), b.client()
	idle.sends("SET c 1")
	m.is("SET c 1").answer("+OK\r\n")
	idle.gets("+OK\r\n")
	writer.sends("SET a 1")
	m.is("SET a 1")
	reader.sends("GET a", "GET b")
	m.is("GET a")
	m.is("GET b")
	both.sends("GET a", "INCR b")
	m.is("GET a")
	m.is("INCR b")
	m.hangUp()
	writer.gets("closed")
	both.gets("closed")
	b.pass(lease)
	b.show(next, 2, lease, true)
	next.is("GET a").answer(":1\r\n")
	next.is("GET b").answer(":2\r\n")
	reader.gets(":1\r\n", ":2\r\n")
	idle.sends("SET c 2")
	next.is("SET c 2").answer("+OK\r\n")
	idle.gets("+OK\r\n")
}

// Rule: P-44, P-51: a master that dies ends one connection after the other, and nobody is
// given one that is about to end.
func TestNoConnectionOfADyingMasterIsUsed(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	b.show(m, 1, lease, true)
	unlucky, other := b.client(), b.client()
	unlucky.sends("SET a 1")
	first := m.is("SET a 1")
	other.sends("SET b 1")
	idle := m.is("SET b 1")
	idle.answer("+OK\r\n")
	other.gets("+OK\r\n")
	require.NoError(t, first.conn.Close())
	unlucky.gets("closed")
	other.sends("SET b 2")
	o := m.is("SET b 2")
	require.NotEqual(t, idle.on, o.on)
	o.answer("+OK\r\n")
	other.gets("+OK\r\n")
}

// Rule: P-53: a master that has become a replica has executed nothing.
func TestRefusedWritesAreSentToTheNextMaster(t *testing.T) {
	for _, refusal := range []string{"-READONLY You can't write against a read only replica.\r\n", "-LOADING Redis is loading the dataset in memory\r\n"} {
		b, m, next := newBench(t, Options{}), newMaster(t), newMaster(t)
		b.show(m, 1, lease, true)
		c := b.client()
		c.sends("SET a 1")
		o := m.is("SET a 1")
		b.calm()
		o.answer(refusal)
		b.held()
		b.show(next, 2, lease, true)
		next.is("SET a 1").answer("+OK\r\n")
		c.gets("+OK\r\n")
	}
}

// Rule: P-53, P-54: but not for ever.
func TestRefusedWritesDoNotWaitForEver(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	b.show(m, 1, time.Hour, true)
	go func() {
		for o := range m.asked {
			o.answer("-READONLY You can't write against a read only replica.\r\n")
		}
	}()
	c := b.client()
	c.sends("SET a 1")
	b.held()
	b.pass(2 * hold)
	require.Contains(t, []string{"-READONLY", "-LOADING"}, strings.Fields(c.next())[0])
}

// Rule: P-44: what a master that hangs owes is asked of the next one, or given up.
func TestAHungMaster(t *testing.T) {
	b, m, next := newBench(t, Options{}), newMaster(t), newMaster(t)
	b.show(m, 1, lease, true)
	reader, writer, half := b.client(), b.client(), b.client()
	reader.sends("GET a")
	m.is("GET a")
	writer.sends("SET a 1")
	m.is("SET a 1")
	half.sends("GET b")
	m.is("GET b").answer("$5\r\nab")
	half.begins("$5\r\nab")
	b.show(next, 2, lease, true)
	next.is("GET a").answer(":1\r\n")
	reader.gets(":1\r\n")
	writer.gets("closed")
	b.pass(hold)
	half.gets("closed")
}

// Rule: P-44: a subscriber learns of a gap, and there is one where the master was only away.
func TestSubscribersOfAMasterThatRestarts(t *testing.T) {
	for _, promises := range []bool{true, false} {
		b, m := newBench(t, Options{}), newMaster(t)
		b.show(m, 1, lease, true)
		c := b.client()
		c.sends("SUBSCRIBE x")
		m.is("SUBSCRIBE x").answer("*3\r\n$9\r\nsubscribe\r\n$1\r\nx\r\n:1\r\n")
		c.gets("*3\r\n$9\r\nsubscribe\r\n$1\r\nx\r\n:1\r\n")
		b.show(m, 1, lease, promises)
		m.hangUp()
		b.show(m, 1, lease, true)
		c.gets("closed")
	}
}

// Rule: P-45, P-54: what somebody wanted who has gone is not done.
func TestWhoHasGivenUpGetsNothingDone(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	gone, other := b.client(), b.client()
	gone.sends("SET a 1")
	b.held()
	require.NoError(t, gone.conn.Close())
	other.sends("SET b 1")
	b.held()
	b.show(m, 1, lease, true)
	m.is("SET b 1").answer("+OK\r\n")
	other.gets("+OK\r\n")
	m.idles()
}

// Rule: P-44, P-50: what has no answer when the former master ends its connections, and
// cannot have changed anything, is asked of the next one; a transaction has to begin anew.
func TestRequestsOnTheirWayAtASwitch(t *testing.T) {
	b, m, next := newBench(t, Options{}), newMaster(t), newMaster(t)
	b.show(m, 1, lease, true)
	watch, multi, begins, chooses := b.client(), b.client(), b.client(), b.client()
	watch.sends("WATCH a")
	m.is("WATCH a").answer("+OK\r\n")
	watch.gets("+OK\r\n")
	watch.sends("GET a")
	m.is("GET a")
	multi.sends("MULTI")
	m.is("MULTI").answer("+OK\r\n")
	multi.gets("+OK\r\n")
	multi.sends("SET a 1")
	m.is("SET a 1")
	begins.sends("WATCH b")
	m.is("WATCH b")
	chooses.sends("SELECT 3", "GET c")
	m.is("SELECT 3")

	b.show(m, 1, lease, false)
	m.hangUp()
	b.show(next, 2, lease, true)
	next.serves(map[string]string{"GET a": "$1\r\n1\r\n", "WATCH b": "+OK\r\n", "SELECT 3": "+OK\r\n", "GET c": "$1\r\n3\r\n"})
	watch.sends("MULTI", "SET a 2", "EXEC")
	watch.gets("$1\r\n1\r\n", "+OK\r\n", "+QUEUED\r\n", "*-1\r\n")
	multi.sends("EXEC")
	multi.gets("+QUEUED\r\n", "-EXECABORT gosentinel: the master changed; transaction not executed\r\n")
	begins.gets("+OK\r\n")
	begins.sends("MULTI", "EXEC")
	next.is("MULTI").answer("+OK\r\n")
	next.is("EXEC").answer("*0\r\n")
	begins.gets("+OK\r\n", "*0\r\n")
	chooses.gets("+OK\r\n", "$1\r\n3\r\n")
}

// Rule: P-44: who keeps what he reads is told to forget it when another master is to tell
// him of changes, be it that the former one has died, and stays connected.
func TestTrackingAtASwitch(t *testing.T) {
	const order = "CLIENT TRACKING ON OPTIN"
	b, m := newBench(t, Options{}), newMaster(t)
	b.show(m, 1, lease, true)
	c, other := b.client(), b.client()
	c.sends("HELLO 3", order, "GET a")
	m.is("HELLO 3").answer("%0\r\n")
	m.is(order).answer("+OK\r\n")
	m.is("GET a").answer("$1\r\n1\r\n")
	c.gets("%0\r\n", "+OK\r\n", "$1\r\n1\r\n")
	for epoch := uint64(2); epoch < 5; epoch++ {
		next := newMaster(t)
		if epoch < 4 {
			b.switched(m, next, epoch)
		} else {
			m.hangUp()
			b.show(next, epoch, lease, true)
		}
		next.is("HELLO 3").answer("%0\r\n")
		c.gets(forgetAll)
		o := next.is(order)
		o.answer("+OK\r\n")
		o.answer(">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\na\r\n")
		c.gets(">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\na\r\n")
		b.pass(2 * hold) // each switch has the whole time
		m = next
	}
	b.show(m, 4, lease, true)
	c.sends("GET a")
	m.is("GET a").answer("$1\r\n2\r\n")
	c.gets("$1\r\n2\r\n")
	require.NoError(t, c.conn.Close())
	other.sends("GET a") // on a connection of which nobody has told anything
	m.is("GET a").answer("$1\r\n2\r\n")
	other.gets("$1\r\n2\r\n")
}

// Rule: P-44: CLIENT UNBLOCK may overtake the command that it is to end.
func TestACommandThatBlocksTooLate(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	b.show(m, 1, lease, true)
	b.client().sends("BLPOP a 0")
	o := m.is("BLPOP a 0")
	b.show(m, 1, lease, false)
	end := "CLIENT UNBLOCK " + itoa(o.on)
	m.is(end).answer(":0\r\n")
	m.is(end).answer(":1\r\n")
	o.answer("*-1\r\n")
	b.until(func(in guard.Passed) bool { return in.Drained })
	m.idles()
}

// Rule: P-44: CLIENT UNBLOCK may also come so late that it ends the command behind: nobody who waits without a timeout is told that
// there is nothing.
func TestTheNextCommandIsUnblocked(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	b.show(m, 1, lease, true)
	c := b.client()
	c.sends("BLPOP a 0")
	o := m.is("BLPOP a 0")
	b.show(m, 1, lease, false)
	end := m.is("CLIENT UNBLOCK " + itoa(o.on))
	one, two := "*2\r\n$1\r\na\r\n$1\r\n1\r\n", "*2\r\n$1\r\na\r\n$1\r\n2\r\n"
	o.answer(one)
	c.gets(one)
	b.show(m, 1, lease, true)
	c.sends("BLPOP a 0")
	next := m.is("BLPOP a 0")
	require.Equal(t, o.on, next.on)
	end.answer(":1\r\n")
	next.answer("*-1\r\n")
	m.is("BLPOP a 0").answer(two)
	c.gets(two)
}

// Rule: P-44, P-53: a transaction that reaches the former master as a replica begins anew.
func TestATransactionAtAReplica(t *testing.T) {
	b, m, next := newBench(t, Options{}), newMaster(t), newMaster(t)
	b.show(m, 1, lease, true)
	c := b.client()
	c.sends("MULTI")
	m.is("MULTI").answer("+OK\r\n")
	c.gets("+OK\r\n")
	b.showLease(m, 1, lease, false, false)
	c.sends("SET a 1", "SET b 1")
	o := m.is("SET a 1")
	m.is("SET b 1")
	o.answer("-READONLY You can't write against a read only replica.\r\n")
	b.show(next, 2, lease, true)
	c.sends("EXEC")
	c.gets("+QUEUED\r\n", "+QUEUED\r\n", "-EXECABORT gosentinel: the master changed; transaction not executed\r\n")
	next.idles()
}

// Rule: P-44, P-53: an EXEC that the former master has kept until it was a replica.
func TestAnEndAtAReplica(t *testing.T) {
	b, m, next := newBench(t, Options{}), newMaster(t), newMaster(t)
	b.show(m, 1, lease, true)
	c := b.client()
	c.sends("MULTI", "EXEC")
	m.is("MULTI").answer("+OK\r\n")
	o := m.is("EXEC")
	b.show(m, 1, lease, false)
	b.calm()
	o.answer("-EXECABORT Transaction discarded because of: READONLY You can't write against a read only replica.\r\n")
	b.held()
	b.show(next, 2, lease, true)
	c.gets("+OK\r\n", "-EXECABORT gosentinel: the master changed; transaction not executed\r\n")
	next.idles()
}

// Rule: P-46, P-53: a script may have errors of its own choice, and a replica may refuse a write after a part of it: neither is
// sent again. What servers say before they begin with a script is proof.
func TestWhatScriptsAnswer(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	b.show(m, 1, time.Hour, true)
	c := b.client()
	for _, text := range []string{"EVAL script 0", "EVALSHA aa 0", "fcall f 0", "module.command"} {
		for _, answer := range []string{"-READONLY later\r\n", "-LOADING x\r\n", "-UNBLOCKED x\r\n", readOnly + " script: aa, on @user_script:2.\r\n"} {
			c.sends(text)
			m.is(text).answer(answer)
			c.gets(answer)
		}
		b.calm()
		c.sends(text)
		m.is(text).answer(readOnly + "\r\n")
		b.held()
		b.held() // by the pause until the master is tried again
		b.pass(retryFirst + sweepPeriod)
		m.is(text).answer("+OK\r\n")
		c.gets("+OK\r\n")
	}
	c.sends("EVAL script 0")
	o := m.is("EVAL script 0")
	o.answer(readOnly + " script: aa, on @user_script:2.\r\n")
	c.next()
	c.sends("GET a") // nobody is asked any more who may be a replica
	other := m.is("GET a")
	require.NotEqual(t, o.on, other.on)
	other.answer("$-1\r\n")
	c.gets("$-1\r\n")
}
