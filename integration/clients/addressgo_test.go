package clients

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"
)

const (
	increase = "return redis.call('INCR', KEYS[1])" // the script of all libraries
	atOnce   = 16                                   // requests of a pipeline
)

// errAgain says that a transaction must be retried.
var errAgain = errors.New("nothing was executed")

// turn runs a job once more and returns its result. last is the previous result. A subscriber reports
// the messages that it receives separately.
type turn[Client any] func(c Client, last int) (int, error)

// repeat does all jobs until the context ends, with a client for each.
func repeat[Client any](w atWork, connect func() (Client, error), end func(Client), jobs map[string]turn[Client]) {
	var wg sync.WaitGroup
	defer wg.Wait()
	for job, do := range jobs {
		c, err := connect()
		if err != nil {
			w.say(fmt.Sprint(job, " error ", err))
			return
		}
		context.AfterFunc(w, func() { end(c) }) // though it waits for an answer
		wg.Go(func() {
			ticker := time.NewTicker(pace)
			defer ticker.Stop()
			for last := 0; w.Err() == nil; {
				if job == idleJob && exists(w.idleFile) {
					<-ticker.C
					continue
				}
				switch n, err := do(c, last); {
				case errors.Is(err, errAgain):
					w.say(job + " again")
				case err != nil:
					w.say(fmt.Sprint(job, " error ", err))
				default:
					last = n
					w.say(fmt.Sprint(job, " ok ", n))
					if job == "pop" {
						continue
					}
				}
				<-ticker.C
			}
		})
	}
}

// agreed is the result of a transaction that has added one to each of two equal numbers.
func agreed(one, other int64, err error) (int, error) {
	if err == nil && one != other {
		err = fmt.Errorf("half a transaction: %d and %d", one, other)
	}
	return int(one), err
}

func (e endpoint) goRedis() (*redis.Client, error) {
	if e.proxy == "" {
		return redis.NewFailoverClient(&redis.FailoverOptions{MasterName: masterName, SentinelAddrs: e.sentinels}), nil
	}
	return redis.NewClient(&redis.Options{Addr: e.proxy, Username: e.user, Password: e.password}), nil
}

func goRedisJobs(w atWork) {
	key := func(name string) string { return w.prefix + name }
	script := redis.NewScript(increase)
	repeat(w, w.goRedis, func(c *redis.Client) { c.Close() }, map[string]turn[*redis.Client]{
		"write": func(c *redis.Client, _ int) (int, error) {
			n, err := c.Incr(w, key("count")).Result()
			if err == nil {
				err = c.Set(w, key("copy"), n, 0).Err()
			}
			return int(n), err
		},
		"multi": func(c *redis.Client, _ int) (int, error) {
			var one, other *redis.IntCmd
			_, err := c.TxPipelined(w, func(p redis.Pipeliner) error {
				one, other = p.Incr(w, key("one")), p.Incr(w, key("other"))
				return nil
			})
			return agreed(one.Val(), other.Val(), err)
		},
		"watch": func(c *redis.Client, _ int) (n int, err error) {
			err = c.Watch(w, func(tx *redis.Tx) error {
				if n, err = tx.Get(w, key("watched")).Int(); err != nil && err != redis.Nil {
					return err
				}
				n++
				_, err = tx.TxPipelined(w, func(p redis.Pipeliner) error { return p.Set(w, key("watched"), n, 0).Err() })
				return err
			}, key("watched"))
			if err == redis.TxFailedErr {
				err = errAgain
			}
			return n, err
		},
		"script": func(c *redis.Client, _ int) (int, error) { return script.Run(w, c, []string{key("scripted")}).Int() },
		"pipeline": func(c *redis.Client, _ int) (int, error) {
			var n *redis.IntCmd
			_, err := c.Pipelined(w, func(p redis.Pipeliner) error {
				for range atOnce {
					n = p.Incr(w, key("hurried"))
				}
				return nil
			})
			return int(n.Val()), err
		},
		"push": func(c *redis.Client, last int) (int, error) { return last + 1, c.RPush(w, key("jobs"), last+1).Err() },
		"pop": func(c *redis.Client, _ int) (int, error) {
			popped, err := c.BLPop(w, 0, key("jobs")).Result()
			if err != nil {
				return 0, err
			}
			return strconv.Atoi(popped[1])
		},
		"wait": func(c *redis.Client, _ int) (int, error) {
			if err := c.BLPop(w, popTimeout, key("idle")).Err(); err != redis.Nil {
				return 0, err
			}
			return 0, nil
		},
		"publish": func(c *redis.Client, last int) (int, error) { return last + 1, c.Publish(w, key("news"), last+1).Err() },
		"listen": func(c *redis.Client, _ int) (int, error) {
			subscription := c.Subscribe(w, key("news"))
			context.AfterFunc(w, func() { subscription.Close() })
			for m := range subscription.Channel() {
				w.say("listen ok " + m.Payload)
			}
			return 0, errors.New("the subscription has ended")
		},
	})
}

func rueidisJobs(w atWork) {
	key := func(name string) string { return w.prefix + name }
	connect := func() (rueidis.Client, error) {
		if w.proxy == "" {
			return rueidis.NewClient(rueidis.ClientOption{InitAddress: w.sentinels, Sentinel: rueidis.SentinelOption{MasterSet: masterName}})
		}
		return rueidis.NewClient(rueidis.ClientOption{
			InitAddress: []string{w.proxy}, Username: w.user, Password: w.password, DisableCache: w.alone,
		})
	}
	script := rueidis.NewLuaScript(increase)
	number := func(r rueidis.RedisResult) (int, error) {
		n, err := r.AsInt64()
		return int(n), err
	}
	repeat(w, connect, rueidis.Client.Close, map[string]turn[rueidis.Client]{
		"write": func(c rueidis.Client, _ int) (int, error) {
			n, err := number(c.Do(w, c.B().Incr().Key(key("count")).Build()))
			if err == nil {
				err = c.Do(w, c.B().Set().Key(key("copy")).Value(strconv.Itoa(n)).Build()).Error()
			}
			return n, err
		},
		"multi": func(c rueidis.Client, _ int) (int, error) {
			all := c.DoMulti(w, c.B().Multi().Build(), c.B().Incr().Key(key("one")).Build(), c.B().Incr().Key(key("other")).Build(), c.B().Exec().Build())
			both, err := all[3].AsIntSlice()
			if err != nil {
				return 0, err
			}
			return agreed(both[0], both[1], nil)
		},
		"watch": func(c rueidis.Client, _ int) (int, error) { return watched(w, c, key("watched")) },
		"script": func(c rueidis.Client, _ int) (int, error) {
			return number(script.Exec(w, c, []string{key("scripted")}, nil))
		},
		"pipeline": func(c rueidis.Client, _ int) (int, error) {
			var all []rueidis.Completed
			for range atOnce {
				all = append(all, c.B().Incr().Key(key("hurried")).Build())
			}
			replies := c.DoMulti(w, all...)
			return number(replies[len(replies)-1])
		},
		"push": func(c rueidis.Client, last int) (int, error) {
			return last + 1, c.Do(w, c.B().Rpush().Key(key("jobs")).Element(strconv.Itoa(last+1)).Build()).Error()
		},
		"pop": func(c rueidis.Client, _ int) (int, error) {
			popped, err := c.Do(w, c.B().Blpop().Key(key("jobs")).Timeout(0).Build()).AsStrSlice()
			if err != nil {
				return 0, err
			}
			return strconv.Atoi(popped[1])
		},
		"wait": func(c rueidis.Client, _ int) (int, error) {
			err := c.Do(w, c.B().Blpop().Key(key("idle")).Timeout(popTimeout.Seconds()).Build()).Error()
			if rueidis.IsRedisNil(err) {
				return 0, nil
			}
			return 0, err
		},
		"publish": func(c rueidis.Client, last int) (int, error) {
			return last + 1, c.Do(w, c.B().Publish().Channel(key("news")).Message(strconv.Itoa(last+1)).Build()).Error()
		},
		"listen": func(c rueidis.Client, _ int) (int, error) {
			return 0, c.Receive(w, c.B().Subscribe().Channel(key("news")).Build(), func(m rueidis.PubSubMessage) { w.say("listen ok " + m.Message) })
		},
	})
}

// watched increments a number unless another client has changed it meanwhile.
func watched(ctx context.Context, c rueidis.Client, key string) (n int, err error) {
	err = c.Dedicated(func(c rueidis.DedicatedClient) error {
		if err := c.Do(ctx, c.B().Watch().Key(key).Build()).Error(); err != nil {
			return err
		}
		was, err := c.Do(ctx, c.B().Get().Key(key).Build()).AsInt64()
		if err != nil && !rueidis.IsRedisNil(err) {
			return err
		}
		n = int(was) + 1
		all := c.DoMulti(ctx, c.B().Multi().Build(), c.B().Set().Key(key).Value(strconv.Itoa(n)).Build(), c.B().Exec().Build())
		return all[2].Error()
	})
	if rueidis.IsRedisNil(err) {
		err = errAgain
	}
	return n, err
}
