package transfer

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"gosentinel/internal/survey"
)

// A server replies to no client while it loads a key. This file keeps that from causing a failover, which
// would discard the key.
//
// Rule: M-87.

const (
	// largeKeyBytes is the memory of a sorted set, the slowest type, that loads in about 100 ms.
	largeKeyBytes = 8 << 20
	// stallMargin allows for a master that is slower or busier than the temporary server.
	stallMargin = 3
	// stallLeaseBase covers the Sentinels' next PING, and the freeing of a replaced value.
	stallLeaseBase = 3 * time.Second
)

type keyID struct {
	database int
	name     string
}

// measureStalls has the temporary server load each key once more.
func (c *keyCopy) measureStalls(ctx context.Context, b batch, keys []string) error {
	for _, key := range keys {
		o := c.ownerOf(key)
		stall, err := o.rehearse(ctx, b, key)
		if err != nil {
			return err
		}
		if c.stalls == nil {
			c.stalls = map[keyID]time.Duration{}
		}
		c.stalls[keyID{b.database, key}] = stall
		if stall > o.longestStall {
			o.longestStall, o.slowestKey = stall, key
		}
	}
	return nil
}

func (o *owner) rehearse(ctx context.Context, b batch, key string) (time.Duration, error) {
	target, err := b.temporary.openPipeline(ctx, b.database)
	if err != nil {
		return 0, err
	}
	defer target.Close()
	b.source.send("DUMP", key)
	size, err := b.source.number()
	if err != nil || size < 0 {
		return 0, err
	}
	// With an expiry time in the past, the server builds the value and then frees it instead of storing it.
	// Only an existing key stops it earlier, so the name gets a suffix.
	began := time.Now()
	err = o.sendValue(target, key+rand.Text(), 1, b.source, size, []string{"ABSTTL"})
	if err != nil {
		return 0, err
	}
	_, err = target.reply()
	return time.Since(began), err
}

// checkStall returns a warning about the slowest key, or an error if that would cause a failover.
func (g *Group) checkStall(ctx context.Context, o *owner) (warning string, err error) {
	if o.longestStall == 0 {
		return "", nil
	}
	// A cluster's nodes replace a master whatever the Sentinels do.
	err = o.checkStallWithin(o.longestStall, o.nodeTimeout, "cluster-node-timeout on every node")
	if err != nil {
		return "", err
	}
	warning = fmt.Sprintf("%s will serve no client for about %v while it loads the key %.100q", o.address, o.longestStall.Round(10*time.Millisecond), o.slowestKey)
	_, err = g.askSentinel(ctx, "MAINTENANCE")
	if survey.Code(err) != "" {
		return warning, g.checkDownAfter(ctx, o, o.longestStall) // Redis Sentinel has no maintenance mode
	}
	return fmt.Sprintf("%s. Automatic failover is suspended meanwhile, for at most %v", warning, leaseFor(o.longestStall)), err
}

// checkStallWithin accepts any stall if timeout is 0.
func (o *owner) checkStallWithin(stall, timeout time.Duration, setting string) error {
	if timeout == 0 || stallMargin*stall < timeout {
		return nil
	}
	return fmt.Errorf("the key %.100q takes about %v to load, which could cause a failover of %s; raise %s above %d ms for this restore",
		o.slowestKey, stall.Round(10*time.Millisecond), o.address, setting, (stallMargin * stall).Milliseconds())
}

func (g *Group) checkDownAfter(ctx context.Context, o *owner, stall time.Duration) error {
	named, err := g.sentinelFields(ctx, "MASTER")
	if err != nil {
		return fmt.Errorf("cannot suspend automatic failover for the large key %.100q: %w", o.slowestKey, err)
	}
	downAfter := time.Duration(named.Number("down-after-milliseconds")) * time.Millisecond
	return o.checkStallWithin(stall, downAfter, "down-after-milliseconds on every Sentinel")
}

// leaseFor returns whole seconds, as the Sentinels require.
func leaseFor(stall time.Duration) time.Duration {
	return (stallLeaseBase + stallMargin*stall).Round(time.Second)
}

// withoutFailover runs a write in maintenance mode. It never renews that mode, so a master that freezes,
// or dies together with this command, is replaced soon after the expected stall.
func (g *Group) withoutFailover(ctx context.Context, o *owner, stall time.Duration, write func() error) error {
	lease := leaseFor(stall)
	status, err := g.sentinelFields(ctx, "MAINTENANCE")
	wasOn := status["maintenance"] == "yes"
	if err == nil && status.Number("remaining-ms") < lease.Milliseconds() {
		err = g.suspendFailover(ctx, lease)
	}
	if err != nil {
		err = g.checkDownAfter(ctx, o, stall)
	}
	if err == nil {
		err = write()
	}
	// After Ctrl-C, the master may still be loading the key. An operator's own maintenance stays too.
	if ctx.Err() != nil || wasOn || status["maintenance"] == "" {
		return err
	}
	if err == nil {
		g.awaitMasterUp(ctx)
	}
	return errors.Join(err, g.resumeFailover(ctx))
}

// awaitMasterUp gives the Sentinel the time to receive the reply to its PING.
func (g *Group) awaitMasterUp(ctx context.Context) {
	for deadline := time.Now().Add(stallLeaseBase); time.Now().Before(deadline); {
		named, _ := g.sentinelFields(ctx, "MASTER") // a cluster has no such entry
		if !named.Down() || sleep(ctx, poll) != nil {
			return
		}
	}
}
