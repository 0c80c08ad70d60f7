package conformance

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// databases are those that sessions select.
var databases = []string{"0", "1", "5"}

// data has the type, content and presence of an expiry of each key, by database and name.
type data map[string]value

// subjectData reads from the servers directly, so that the proxy cannot hide its own mistake.
func (s *session) subjectData() data {
	s.switchover.wait()
	masters, err := s.masters()
	s.must(err, "find the masters")
	all := data{}
	for _, addr := range masters {
		s.must(all.read(addr, s.prefix, s.ignored), "read the data of "+addr)
	}
	return all
}

func (s *session) referenceData() data {
	all := data{}
	s.must(all.read(s.reference, s.prefix, s.ignored), "read the reference's data")
	return all
}

var contentQueries = map[string]string{
	"string": "GET %s", "list": "LRANGE %s 0 -1", "set": "SMEMBERS %s", "hash": "HGETALL %s",
	"zset": "ZRANGE %s 0 -1 WITHSCORES", "stream": "XRANGE %s - +",
}

func (d data) read(addr, prefix, ignored string) error {
	l, err := dial(addr)
	if err != nil {
		return err
	}
	defer l.conn.Close()
	for _, db := range databases {
		replies, err := l.exchange(cmd("SELECT", db), cmd("KEYS", prefix+"*"))
		if err != nil {
			return err
		}
		if replies[0].failed() && db != "0" {
			continue // a cluster node
		}
		keys := slices.DeleteFunc(replies[1].texts(), func(key string) bool { return key == ignored })
		if err := d.readKeys(l, db, keys); err != nil {
			return err
		}
	}
	return nil
}

func (d data) readKeys(l *link, db string, keys []string) error {
	var typeQueries, queries []op
	for _, key := range keys {
		typeQueries = append(typeQueries, cmd("TYPE", key))
	}
	types, err := l.exchange(typeQueries...)
	if err != nil {
		return err
	}
	for i, key := range keys {
		query, known := contentQueries[types[i].text]
		if !known {
			return fmt.Errorf("TYPE %s: %s", key, types[i])
		}
		queries = append(queries, words(query, key), cmd("TTL", key))
	}
	replies, err := l.exchange(queries...)
	if err != nil {
		return err
	}
	for i, key := range keys {
		content, expires := replies[2*i], value{kind: '#', text: fmt.Sprint(replies[2*i+1].text != "-1")}
		switch types[i].text {
		case "set":
			content = content.sorted()
		case "hash":
			content = joinPairs(content).sorted()
		}
		d[db+" "+key] = value{kind: '*', elems: []value{types[i], expires, content}}
	}
	return nil
}

func joinPairs(v value) value {
	joined := value{kind: v.kind}
	for pair := range slices.Chunk(v.texts(), 2) {
		joined.elems = append(joined.elems, value{kind: '$', text: strings.Join(pair, "=")})
	}
	return joined
}

// differingKeys describes the first key that differs and contains tag, or returns "".
func differingKeys(got, want data, tag string) string {
	both := maps.Clone(got)
	maps.Copy(both, want)
	for _, key := range slices.Sorted(maps.Keys(both)) {
		if strings.Contains(key, tag) && !got[key].equal(want[key]) {
			return fmt.Sprintf("database %s\n   got: %s\n  want: %s", key, got[key], want[key])
		}
	}
	return ""
}
