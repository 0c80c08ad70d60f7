package clients

import (
	"context"
	"strconv"

	"github.com/valkey-io/valkey-go"
)

// valkeyJobs is rueidisJobs for valkey-go, which has the same methods on its own types.
func valkeyJobs(w atWork) {
	key := func(name string) string { return w.prefix + name }
	connect := func() (valkey.Client, error) {
		if w.proxy == "" {
			return valkey.NewClient(valkey.ClientOption{InitAddress: w.sentinels, Sentinel: valkey.SentinelOption{MasterSet: masterName}})
		}
		return valkey.NewClient(valkey.ClientOption{
			InitAddress: []string{w.proxy}, Username: w.user, Password: w.password, DisableCache: w.alone,
		})
	}
	script := valkey.NewLuaScript(increase)
	number := func(r valkey.ValkeyResult) (int, error) {
		n, err := r.AsInt64()
		return int(n), err
	}
	repeat(w, connect, valkey.Client.Close, map[string]turn[valkey.Client]{
		"write": func(c valkey.Client, _ int) (int, error) {
			n, err := number(c.Do(w, c.B().Incr().Key(key("count")).Build()))
			if err == nil {
				err = c.Do(w, c.B().Set().Key(key("copy")).Value(strconv.Itoa(n)).Build()).Error()
			}
			return n, err
		},
		"multi": func(c valkey.Client, _ int) (int, error) {
			all := c.DoMulti(w, c.B().Multi().Build(), c.B().Incr().Key(key("one")).Build(), c.B().Incr().Key(key("other")).Build(), c.B().Exec().Build())
			both, err := all[3].AsIntSlice()
			if err != nil {
				return 0, err
			}
			return agreed(both[0], both[1], nil)
		},
		"watch": func(c valkey.Client, _ int) (int, error) { return valkeyWatched(w, c, key("watched")) },
		"script": func(c valkey.Client, _ int) (int, error) {
			return number(script.Exec(w, c, []string{key("scripted")}, nil))
		},
		"pipeline": func(c valkey.Client, _ int) (int, error) {
			var all []valkey.Completed
			for range atOnce {
				all = append(all, c.B().Incr().Key(key("hurried")).Build())
			}
			replies := c.DoMulti(w, all...)
			return number(replies[len(replies)-1])
		},
		"push": func(c valkey.Client, last int) (int, error) {
			return last + 1, c.Do(w, c.B().Rpush().Key(key("jobs")).Element(strconv.Itoa(last+1)).Build()).Error()
		},
		"pop": func(c valkey.Client, _ int) (int, error) {
			popped, err := c.Do(w, c.B().Blpop().Key(key("jobs")).Timeout(0).Build()).AsStrSlice()
			if err != nil {
				return 0, err
			}
			return strconv.Atoi(popped[1])
		},
		"wait": func(c valkey.Client, _ int) (int, error) {
			err := c.Do(w, c.B().Blpop().Key(key("idle")).Timeout(popTimeout.Seconds()).Build()).Error()
			if valkey.IsValkeyNil(err) {
				return 0, nil
			}
			return 0, err
		},
		"publish": func(c valkey.Client, last int) (int, error) {
			return last + 1, c.Do(w, c.B().Publish().Channel(key("news")).Message(strconv.Itoa(last+1)).Build()).Error()
		},
		"listen": func(c valkey.Client, _ int) (int, error) {
			return 0, c.Receive(w, c.B().Subscribe().Channel(key("news")).Build(), func(m valkey.PubSubMessage) { w.say("listen ok " + m.Message) })
		},
	})
}

func valkeyWatched(ctx context.Context, c valkey.Client, key string) (n int, err error) {
	err = c.Dedicated(func(c valkey.DedicatedClient) error {
		if err := c.Do(ctx, c.B().Watch().Key(key).Build()).Error(); err != nil {
			return err
		}
		was, err := c.Do(ctx, c.B().Get().Key(key).Build()).AsInt64()
		if err != nil && !valkey.IsValkeyNil(err) {
			return err
		}
		n = int(was) + 1
		all := c.DoMulti(ctx, c.B().Multi().Build(), c.B().Set().Key(key).Value(strconv.Itoa(n)).Build(), c.B().Exec().Build())
		return all[2].Error()
	})
	if valkey.IsValkeyNil(err) {
		err = errAgain
	}
	return n, err
}
