package slots

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"gosentinel/internal/wire/resp"
)

// Merge is how the replies to the parts of a request become one reply. An error in any part is the
// reply to the whole, except with Any.
type Merge uint8

const (
	Same     Merge = iota // the replies are equal
	Sum                   // add integers
	Join                  // concatenate arrays
	Least                 // take the minimum at each position of arrays of integers
	Keyspace              // add the figures of INFO keyspace
	Any                   // prefer a reply that is neither an error nor null
)

// MergeOfAll reports whether a command goes to every master, and how the replies are merged. name
// is lowercase, as in "script|load".
//
// Rule: P-73.
func MergeOfAll(name string) (Merge, bool) {
	switch name {
	case "flushall", "flushdb", "script|flush", "script|load", "function|delete", "function|flush", "function|load", "function|restore":
		return Same, true
	case "dbsize":
		return Sum, true
	case "keys", "pubsub|shardchannels":
		return Join, true
	case "script|exists":
		return Least, true
	case "randomkey", "script|kill", "function|kill":
		return Any, true
	}
	return Same, false
}

// MergeOfKeys reports whether a command can be split into one request per key, and how the replies
// are merged.
//
// Rule: P-73.
func MergeOfKeys(name string) (Merge, bool) {
	switch name {
	case "del", "exists", "touch", "unlink":
		return Sum, true
	case "mget":
		return Join, true
	case "mset":
		return Same, true
	}
	return Same, false
}

// Together makes one answer of those to the parts of a request, which are whole and one at
// least. For Any it begins to look at the answer with the number from. It gives nil for what no server
// answers.
//
// Rule: P-73.
func (m Merge) Together(answers [][]byte, from int) []byte {
	if m == Any {
		return anyOf(answers, from)
	}
	for _, a := range answers {
		if a[0] == '-' {
			return a
		}
	}
	switch m {
	case Sum:
		sum := int64(0)
		for _, a := range answers {
			n, _, ok := header(a, ':')
			if !ok {
				return nil
			}
			sum += n
		}
		return resp.AppendHeader(nil, ':', sum)
	case Join:
		count, size := int64(0), 0
		for _, a := range answers {
			n, _, ok := header(a, '*')
			if !ok {
				return nil
			}
			count, size = count+n, size+len(a)
		}
		all := resp.AppendHeader(make([]byte, 0, size+24), '*', count)
		for _, a := range answers {
			_, rest, _ := header(a, '*')
			all = append(all, rest...)
		}
		return all
	case Least:
		return least(answers)
	case Keyspace:
		return keyspace(answers)
	}
	return answers[0]
}

func anyOf(answers [][]byte, from int) []byte {
	best := answers[0]
	for k := range answers {
		a := answers[(from+k)%len(answers)]
		if a[0] != '-' {
			if best = a; !bytes.HasPrefix(a, []byte("$-1")) && a[0] != '_' {
				break
			}
		}
	}
	return best
}

func least(answers [][]byte) []byte {
	var all []int64
	for k, a := range answers {
		n, rest, ok := header(a, '*')
		if !ok || k > 0 && n != int64(len(all)) || n > int64(len(rest)) {
			return nil
		}
		for i := range int(n) {
			var v int64
			if v, rest, ok = header(rest, ':'); !ok {
				return nil
			}
			if k == 0 {
				all = append(all, v)
			}
			all[i] = min(all[i], v)
		}
	}
	out := resp.AppendHeader(nil, '*', int64(len(all)))
	for _, v := range all {
		out = resp.AppendHeader(out, ':', v)
	}
	return out
}

// keyspace adds up what nodes say of database 0, the only one in a cluster: `db0:keys=3,expires=1,avg_ttl=100`.
func keyspace(answers [][]byte) []byte {
	var names []string
	sums := map[string]int64{}
	for _, a := range answers {
		_, line, _ := strings.Cut(string(a), "\ndb0:")
		line, _, _ = strings.Cut(line, "\r")
		own := map[string]int64{}
		for pair := range strings.SplitSeq(line, ",") {
			name, number, ok := strings.Cut(pair, "=")
			if ok && !slices.Contains(names, name) {
				names = append(names, name)
			}
			own[name], _ = resp.ParseInt([]byte(number))
		}
		own["avg_ttl"] *= own["expires"] // that of all is weighed
		for _, name := range names {
			sums[name] += own[name]
		}
	}
	sums["avg_ttl"] /= max(1, sums["expires"])
	text, separator := "# Keyspace\r\n", "db0:"
	if answers[0][0] == '=' {
		text = "txt:" + text
	}
	for _, name := range names {
		text += separator + name + "=" + strconv.FormatInt(sums[name], 10)
		separator = ","
	}
	if len(names) > 0 {
		text += "\r\n"
	}
	return append(append(resp.AppendHeader(nil, answers[0][0], int64(len(text))), text...), '\r', '\n')
}

// header reads a line that is a type and a number, and gives what follows it.
func header(b []byte, kind byte) (n int64, rest []byte, ok bool) {
	end := bytes.IndexByte(b, '\n')
	if end < 2 || b[0] != kind {
		return 0, nil, false
	}
	n, ok = resp.ParseInt(b[1 : end-1])
	return n, b[end+1:], ok && (n >= 0 || kind == ':')
}

// Standalone rewrites a complete reply to HELLO, INFO or CONFIG GET so that it shows no cluster.
// Some client libraries would otherwise bypass the proxy.
//
// Rule: P-73.
func Standalone(answer []byte) []byte {
	for _, change := range [][2]string{
		{"$4\r\nmode\r\n$7\r\ncluster\r\n", "$4\r\nmode\r\n$10\r\nstandalone\r\n"},
		{"$15\r\ncluster-enabled\r\n$3\r\nyes\r\n", "$15\r\ncluster-enabled\r\n$2\r\nno\r\n"},
	} {
		answer = bytes.Replace(answer, []byte(change[0]), []byte(change[1]), 1)
	}
	kind := answer[0]
	size, text, ok := header(answer, kind)
	if !ok || kind != '$' && kind != '=' || size != int64(len(text)-2) {
		return answer
	}
	text = bytes.Replace(text[:size], []byte("\nredis_mode:cluster\r"), []byte("\nredis_mode:standalone\r"), 1)
	text = bytes.Replace(text, []byte("\nserver_mode:cluster\r"), []byte("\nserver_mode:standalone\r"), 1) // Valkey
	text = bytes.Replace(text, []byte("\ncluster_enabled:1\r"), []byte("\ncluster_enabled:0\r"), 1)
	out := resp.AppendHeader(nil, kind, int64(len(text)))
	return append(append(out, text...), '\r', '\n')
}
