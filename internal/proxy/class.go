package proxy

import (
	"bytes"
	"strings"

	"gosentinel/internal/proxy/slots"
)

// class is what happens to a command while the master changes.
//
// Rule: P-44.
type class uint8

const (
	writes      class = iota // it may write: unknown commands too
	reads                    // it may be sent again
	blocks                   // it waits at the server for somebody else
	transaction              // MULTI, EXEC, DISCARD, WATCH, UNWATCH
	subscribes               // SUBSCRIBE and the like, and their opposites
	waits                    // WAIT: it is about what was written before
	binds                    // the server remembers it for the connection
	state                    // AUTH, HELLO, SELECT, RESET, QUIT, CLIENT: the proxy knows it too
	queued                   // what MULTI has the server keep for EXEC
	refused                  // it is not for clients of a proxy
)

// classes has all commands that are not writes.
var classes = func() map[string]class {
	m := map[string]class{}
	for c, names := range map[class]string{
		reads: `bitcount bitfield_ro bitpos command dbsize dump echo eval_ro evalsha_ro exists expiretime fcall_ro geodist
			geohash geopos georadius_ro georadiusbymember_ro geosearch get getbit getrange hexists hget hgetall hkeys hlen
			hmget hrandfield hscan hstrlen hvals info keys lastsave lcs lindex llen lolwut lpos lrange memory mget object
			pexpiretime pfcount ping pttl randomkey readonly readwrite role scan scard sdiff sinter sintercard sismember
			smembers smismember sort_ro srandmember sscan strlen substr sunion time touch ttl type xinfo xlen xpending
			xrange xread xrevrange zcard zcount zdiff zinter zintercard zlexcount zmscore zrandmember zrange zrangebylex
			zrangebyscore zrank zrevrange zrevrangebylex zrevrangebyscore zrevrank zscan zscore zunion`,
		blocks:      "blmove blmpop blpop brpop brpoplpush bzmpop bzpopmax bzpopmin",
		transaction: "multi exec discard watch unwatch",
		subscribes:  "subscribe psubscribe ssubscribe unsubscribe punsubscribe sunsubscribe",
		waits:       "wait waitaof",
		state:       "auth hello select reset quit client",
		refused:     "sync psync replconf replicaof slaveof failover monitor",
	} {
		for _, name := range strings.Fields(names) {
			m[name] = c
		}
	}
	return m
}()

// maxName is longer than the name of any command.
const maxName = 32

// classWords is how many words tell the class of a request, whose options come before its keys.
const classWords = 12

// classify tells what to do with a request. For one that blocks, forever says that it
// has no timeout.
func classify(args [][]byte) (c class, forever bool) {
	var lower [maxName]byte
	if len(args[0]) > maxName {
		return writes, false
	}
	name := lower[:copy(lower[:], args[0])]
	for i, ch := range name {
		if 'A' <= ch && ch <= 'Z' {
			name[i] = ch + 'a' - 'A'
		}
	}
	c = classes[string(name)]
	switch {
	case c == blocks && bytes.HasSuffix(name, []byte("mpop")):
		return blocks, isZero(argument(args, 1))
	case c == blocks:
		return blocks, isZero(args[len(args)-1])
	case string(name) == "xread" || string(name) == "xreadgroup":
		if timeout := slots.TimeoutOf(args); timeout != nil {
			return blocks, isZero(timeout)
		}
	}
	return c, false
}

// argument is that one, or nil.
func argument(args [][]byte, i int) []byte {
	if i >= len(args) {
		return nil
	}
	return args[i]
}

// isZero reports whether a timeout is none: 0, in any form.
func isZero(word []byte) bool {
	return len(word) > 0 && len(bytes.Trim(word, "0.")) == 0
}

// is compares a word with one in small letters.
func is(word []byte, small string) bool {
	return len(word) == len(small) && strings.EqualFold(string(word), small)
}
