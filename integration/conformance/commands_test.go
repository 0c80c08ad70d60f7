package conformance

import (
	"strconv"
	"strings"

	"gosentinel/internal/testkit/testbed"
)

// profile says what sessions may send to a subject.
type profile struct {
	release testbed.Release
	tags    []string // hash tags of the slots that it serves
	// clustered says that the servers are cluster nodes: there is one database, and the keys of
	// a command are in one slot. sharded says that the proxy serves all shards.
	clustered, sharded bool
	// impatient says that requests fail instead of waiting for a switchover to end.
	impatient bool
	plain     bool // it is a server, not a proxy
}

// users are the ACL rules by user name. Each has the password "secret".
var users = []struct{ name, rules string }{
	{"admin", "~* &* +@all"},
	{"safe", "~* &* +@all -@dangerous"},
	{"nochannels", "~* resetchannels +@all"},
	{"somekeys", "~*{b}* ~*:string* &* +@all"},
	{"nocommand", "~* &* +@all -command"},
	{"reader", "~* &* +@all -@write"},
	{"noselect", "~* &* +@all -select"},
	{"nomulti", "~* &* +@all -multi"},
}

// A template is a command with placeholders: a type name after @ is a key of that type, #n a
// small number, #f a field, #v a value, #id a new stream ID. The keys of a command share a slot.
// Collections stay small and sets hold integers, so that all servers keep them in the same order.
type templates struct{ reads, writes string }

var everyServer = templates{
	reads: `GET @string; GET @counter; GET @large; MGET @string @counter @string; STRLEN @large; GETRANGE @large #n 70000; EXISTS @string @list;
		TYPE @zset; BITCOUNT @string; GETBIT @bits #n; BITFIELD_RO @bits GET u8 0; LRANGE @list 0 -1; LLEN @list; LINDEX @list #n; LPOS @list #v;
		HGET @hash #f; HGETALL @hash; HMGET @hash #f #f; HKEYS @hash; HLEN @hash; SMEMBERS @set; SCARD @set; SISMEMBER @set #n; SMISMEMBER @set #n #n;
		ZRANGE @zset 0 -1 WITHSCORES; ZSCORE @zset #f; ZRANK @zset #f; ZCOUNT @zset -inf +inf; ZUNION 2 @zset @zset WITHSCORES; ZDIFF 2 @zset @zset;
		XRANGE @stream - +; XLEN @stream; XREAD COUNT 2 STREAMS @stream 0; XREAD BLOCK 1 STREAMS @stream 0; GEODIST @geo #f #f; GEOHASH @geo #f;
		PING; PING #v; ECHO #v; get @string; GeT @counter; LLEN @string; GET @list; GET; GET @string @string; HGET @hash; LRANGE @list one two; ECHO`,
	writes: `SET @string #v; SET @string #v NX; SET @string #v XX GET; SET @string #v EX 100000; APPEND @string #v; GETSET @string #v; GETDEL @string;
		GETEX @string PERSIST; MSET @string #v @string #v; MSETNX @string #v @string #v; SETRANGE @string #n #v; SET @large #large; APPEND @large #v;
		INCR @counter; INCR @counter; INCR @counter; INCRBY @counter #n; DECR @counter; INCRBYFLOAT @float 0.5; SETBIT @bits #n 1; BITOP OR @bits @bits @bits;
		BITFIELD @bits INCRBY u8 0 #n; DEL @string; DEL @list @hash; UNLINK @set @zset; EXPIRE @string 100000; PERSIST @string; RENAME @string @string;
		COPY @hash @hash REPLACE; RPUSH @list #v; RPUSH @list #v #v; LPUSH @list #v; LPOP @list; RPOP @list 2; LMOVE @list @list LEFT RIGHT; LTRIM @list 0 20;
		LSET @list #n #v; SORT @set LIMIT 0 5; SORT @set STORE @list; HSET @hash #f #n; HINCRBY @hash #f #n; HDEL @hash #f; HSETNX @hash #f #n;
		SADD @set #n #n; SREM @set #n; SMOVE @set @set #n; SINTERSTORE @set @set @set; ZADD @zset #n #f; ZINCRBY @zset 1.5 #f; ZPOPMIN @zset; ZREM @zset #f;
		ZUNIONSTORE @zset 2 @zset @zset AGGREGATE MAX; ZRANGESTORE @zset @zset 0 3; XADD @stream #id #f #v; XTRIM @stream MAXLEN 5; GEOADD @geo #n #n #f;
		BLPOP @list 0.002; BZPOPMAX @zset 0.002; INCR @list; LPUSH @counter #v; SET @string; SET @string #v EX never; MSET @string #v @string; INCR;
		ZADD @zset high #f; NOSUCHCOMMAND @string #v`,
}

var since70 = templates{
	reads:  `SINTERCARD 2 @set @set; ZINTERCARD 2 @zset @zset; EXPIRETIME @counter; SORT_RO @set; LCS @counter @counter LEN; OBJECT NOSUCH @string`,
	writes: `LMPOP 2 @list @list LEFT COUNT 2; ZMPOP 1 @zset MIN; EXPIRE @string 100000 NX; SET @string #v NX GET; BLMPOP 0.002 1 @list RIGHT`,
}

// newer commands exist in Redis 8 or Valkey 9, and some only in one of them. Sessions send them to
// older servers too, to which they are unknown.
var newer = templates{
	reads: `HPEXPIRETIME @fields FIELDS 1 #f; HEXPIRETIME @fields FIELDS 2 #f #f; HGET @fields #f; DIGEST @string; ZRANK @zset #f WITHSCORE`,
	writes: `HSETEX @fields PXAT 4102444800000 FIELDS 1 #f #n; HGETEX @fields PERSIST FIELDS 1 #f; HGETDEL @fields FIELDS 1 #f; HSET @fields #f #n;
		HEXPIREAT @fields 4102444800 FIELDS 1 #f; HPERSIST @fields FIELDS 1 #f; DELIFEQ @counter #n; DELEX @counter IFEQ #n; SET @counter #n IFEQ #n;
		MSETEX 2 @string #v @string #v EX 100000; XDELEX @stream IDS 1 #id; HSETEX @fields`,
}

func pick[T any](s *session, from ...T) T { return from[s.rng.IntN(len(from))] }

func (s *session) chance(percent int) bool { return s.rng.IntN(100) < percent }

func (s *session) unique() string {
	s.serial++
	return strconv.Itoa(s.serial)
}

func (s *session) anyTag() string { return pick(s, s.tags...) }

func (s *session) key(tag, kind string) string {
	return s.prefix + tag + ":" + kind + pick(s, "0", "1")
}

// newKey returns a name that the session has not used before.
func (s *session) newKey(tag, kind string) string {
	return s.prefix + tag + ":" + kind + "-" + s.unique()
}

func (s *session) value() string {
	if s.chance(10) {
		return pick(s, "", "two words", "\r\n", "-ERR no error\r\n", "*1\r\n$4\r\nPING\r\n", "\x00\xff", "$", "-MOVED 1 127.0.0.1:1")
	}
	return "v" + s.unique()
}

// largeValue has sizes on both sides of the proxy's thresholds for buffering and isolation.
func (s *session) largeValue() string {
	size := pick(s, 5_000, 17_000, 17_000, 70_000, 70_000, 300_000, 1_200_000)
	unit := "large" + s.unique() + "\r\n"
	return strings.Repeat(unit, size/len(unit))
}

func (s *session) fill(template, tag string) op {
	args := strings.Fields(template)
	for i, arg := range args {
		switch {
		case arg[0] == '@':
			args[i] = s.key(tag, arg[1:])
		case arg == "#n":
			args[i] = strconv.Itoa(s.rng.IntN(8))
		case arg == "#f":
			args[i] = "f" + strconv.Itoa(s.rng.IntN(4))
		case arg == "#v":
			args[i] = s.value()
		case arg == "#large":
			args[i] = s.largeValue()
		case arg == "#id":
			args[i] = s.unique() + "-1"
		}
	}
	return op{args: args, mayYield: strings.Contains(template, " 0.002") || strings.Contains(template, " BLOCK ")}
}

// command returns a random command for a slot. Clients of the read-only endpoint only read.
func (s *session) command(c *client, tag string) op {
	from := everyServer
	if n := s.rng.IntN(100); n < 8 && !s.release.Before(7, 0) {
		from = since70
	} else if n >= 97 && !c.readOnly || n >= 85 && !s.release.Before(7, 2) {
		from = newer
	}
	list := from.reads
	if !c.readOnly && s.chance(60) {
		list = from.writes
	}
	template := pick(s, strings.Split(list, ";")...)
	if c.readOnly && (strings.Contains(template, "NOSUCH") || strings.Contains(template, "DIGEST") && s.release.Product != testbed.ProductRedis) {
		template = "GET @string" // the endpoint takes an unknown command for a write
	}
	if s.sharded && s.switchover != nil && s.release.Is("valkey-9.1") && strings.Contains(template, "MSETEX") {
		template = "MSET @string #v @string #v" // that server executes MSETEX for a slot that it does not own
	}
	o := s.fill(template, tag)
	if line := strings.Join(o.args, " "); s.chance(4) && len(line) < 1000 && len(strings.Fields(line)) == len(o.args) && !strings.ContainsAny(line, "\r\n\x00") {
		o.raw = line + pick(s, "\r\n", "\n", "\r\n\r\n")
	}
	return o
}

// acrossSlots returns a command with keys in several slots, of those that a cluster proxy splits.
func (s *session) acrossSlots(deletes bool) op {
	o := cmd(pick(s, "MGET", "EXISTS", "TOUCH"))
	if deletes {
		o = cmd(pick(s, "DEL", "UNLINK"))
	}
	for range 2 + s.rng.IntN(5) {
		key := s.key(s.anyTag(), "string")
		o.args, o.parts = append(o.args, key), append(o.parts, cmd(o.args[0], key))
	}
	return o
}

// splitsMayFail reports whether a split write can be executed in part. It must then be the last
// request of its pipeline, because only the data show which part that was.
func (s *session) splitsMayFail() bool { return s.sharded && s.switchover != nil }

func (s *session) commands(c *client, n int, tag string) (ops []op) {
	for range n {
		switch {
		case tag != "":
			ops = append(ops, s.command(c, tag))
		case s.chance(4) && s.clustered == s.sharded:
			ops = append(ops, s.acrossSlots(!c.readOnly && s.chance(30) && !s.splitsMayFail()))
		default:
			ops = append(ops, s.command(c, s.anyTag()))
		}
	}
	return ops
}
