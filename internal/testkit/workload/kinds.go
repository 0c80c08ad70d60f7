package workload

import (
	"fmt"
	"strconv"
	"strings"

	"gosentinel/internal/wire/resp"
)

const (
	queueKey      = "workload:queue"
	processingKey = "workload:processing"

	streamLength = 10
	// largeBytes is several times the buffer with which a server or the proxy reads a request.
	largeBytes = 128 << 10

	transferScript = "redis.call('INCR', KEYS[1]) return redis.call('HINCRBY', KEYS[2], 'total', 1)"
)

// The versions of a job and of an order.
const (
	created  = 1
	finished = 2
)

type commands = [][]string

// kind is one way in which applications use a server.
type kind struct {
	name     string
	database int
	// write raises an item to a version, atomically.
	write func(key string, version int) commands
	read  func(key string) commands
	// holds reports whether the replies to read show a version. Version 0 is an item that was never written.
	holds func(key string, version int, replies []string) bool
}

func valueOf(key string, version int) string {
	if version == 0 {
		return ""
	}
	return fmt.Sprintf("%s\r\n\x00%d", key, version)
}

func count(version int) string {
	if version == 0 {
		return ""
	}
	return strconv.Itoa(version)
}

// hashTagOf returns the hash tag with which a key begins, or "".
func hashTagOf(key string) string { return key[:strings.IndexByte(key, '}')+1] }

func get(key string) commands { return commands{{"GET", key}} }

func transaction(body ...[]string) commands {
	return append(append(commands{{"MULTI"}}, body...), []string{"EXEC"})
}

// stringKind sets a key to value, or deletes it if that is empty.
func stringKind(name string, database int, value func(key string, version int) string) *kind {
	return &kind{
		name: name, database: database, read: get,
		write: func(key string, version int) commands {
			text := value(key, version)
			if text == "" {
				return commands{{"DEL", key}}
			}
			return commands{{"SET", key, text}}
		},
		holds: func(key string, version int, replies []string) bool { return replies[0] == value(key, version) },
	}
}

// untilFinished is the value of an item that is created once and then deleted.
func untilFinished(key string, version int) string {
	if version == finished {
		return ""
	}
	return valueOf(key, version)
}

// pairKind increments two keys together, so a lost, repeated or partial write shows.
func pairKind(name string, write func(key, other string) commands) *kind {
	return &kind{
		name:  name,
		write: func(key string, _ int) commands { return write(key, key+":hash") },
		read:  func(key string) commands { return commands{{"GET", key}, {"HGET", key + ":hash", "total"}} },
		holds: func(_ string, version int, replies []string) bool {
			return replies[0] == count(version) && replies[1] == count(version)
		},
	}
}

// expiringKind sets a key with a lifetime. It must keep that, and may be gone only if mayExpire.
func expiringKind(name, milliseconds string, mayExpire bool) *kind {
	return &kind{
		name: name,
		write: func(key string, version int) commands {
			return commands{{"SET", key, valueOf(key, version), "PX", milliseconds}}
		},
		read: func(key string) commands { return commands{{"GET", key}, {"PTTL", key}} },
		holds: func(key string, version int, replies []string) bool {
			if mayExpire && replies[0] == "" {
				return true
			}
			return replies[0] == valueOf(key, version) && replies[1] != "-1"
		},
	}
}

var (
	order    = stringKind("order", 0, untilFinished)
	profile  = stringKind("profile", 0, valueOf)
	setting  = stringKind("setting", 1, valueOf)
	document = stringKind("document", 0, func(key string, version int) string {
		part := valueOf(key, version)
		return strings.Repeat(part, largeBytes/max(1, len(part)))
	})

	lock    = expiringKind("lock", "300", true)
	session = expiringKind("session", "86400000", false) // a day, which outlasts every test

	multi = pairKind("multi", func(key, other string) commands {
		return transaction([]string{"INCR", key}, []string{"HINCRBY", other, "total", "1"})
	})
	script = pairKind("script", func(key, other string) commands {
		return commands{{"EVAL", transferScript, "2", key, other}}
	})

	stream = &kind{
		name: "stream",
		write: func(key string, version int) commands {
			return commands{{"XADD", key, "MAXLEN", strconv.Itoa(streamLength), count(version) + "-0", "event", valueOf(key, version)}}
		},
		read: func(key string) commands { return commands{{"XRANGE", key, "-", "+"}} },
		holds: func(key string, version int, replies []string) bool {
			var entries []string
			for n := max(1, version-streamLength+1); n <= version; n++ {
				entries = append(entries, count(n)+"-0", "event", valueOf(key, n))
			}
			return replies[0] == strings.Join(entries, " ")
		},
	}

	// A job has a payload, and is either in the queue or with a worker until it is finished.
	job = &kind{
		name: "job",
		write: func(key string, version int) commands {
			tag := hashTagOf(key)
			if version == finished {
				return transaction([]string{"LREM", tag + processingKey, "1", key}, []string{"DEL", key})
			}
			return transaction([]string{"SET", key, valueOf(key, version)}, []string{"LPUSH", tag + queueKey, key})
		},
		read: func(key string) commands {
			tag := hashTagOf(key)
			return commands{{"GET", key}, {"LPOS", tag + queueKey, key, "COUNT", "0"}, {"LPOS", tag + processingKey, key, "COUNT", "0"}}
		},
		holds: func(key string, version int, replies []string) bool {
			wanted := 0
			if version == created {
				wanted = 1
			}
			listed := len(strings.Fields(replies[1] + " " + replies[2]))
			return replies[0] == untilFinished(key, version) && listed == wanted
		},
	}
)

// flatten returns the strings and numbers of a reply, separated by spaces.
func flatten(v resp.Value) string {
	if v.Kind == resp.Integer {
		return strconv.FormatInt(v.Int, 10)
	}
	parts := make([]string, len(v.Elems))
	for k, e := range v.Elems {
		parts[k] = flatten(e)
	}
	return v.Str + strings.Join(parts, " ")
}
