package soak

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/resp"
)

// enter is the script by which clients write: a token goes to the end of a list that all
// of them share. It answers the token's place, the port of the server that ran it, and the
// time of that.
const enter = `local n = redis.call('INCR', 'entries')
redis.call('RPUSH', 'journal', ARGV[1])
local t = redis.call('TIME')
return {n, tonumber(string.match(redis.call('INFO', 'server'), 'tcp_port:(%d+)')), t[1] * 1000000 + t[2]}`

// tear has the journal forget what has been looked at, but for the last entry.
const tear = `redis.call('LTRIM', 'journal', ARGV[1], -1)
return redis.call('INCRBY', 'torn', ARGV[1])`

// ack is a token whose entry was acknowledged.
type ack struct {
	token string
	place int64
	port  int // of the server that has executed it
	at    time.Time
}

func ackOf(token string, v resp.Value) (ack, error) {
	if len(v.Elems) != 3 {
		return ack{}, lie(fmt.Sprintf("%s: the answer of the journal is %v", token, v))
	}
	return ack{token, v.Elems[0].Int, int(v.Elems[1].Int), time.UnixMicro(v.Elems[2].Int)}, nil
}

// reign is the time of one master: from its promotion to that of the next.
type reign struct {
	port        int
	from        time.Time
	coordinated bool // it has taken over by FAILOVER, which loses nothing
	kept        int64
	lost        int64 // the first place that was lost; 0 = none was
	missing     int
}

// again is an element that was taken from a list twice, and between when.
type again struct {
	text     string
	number   int64
	from, to time.Time
}

// journal compares what clients were answered with what the servers hold in the end.
type journal struct {
	c      *testbed.Cluster
	reigns []*reign

	mu      sync.Mutex
	acks    []ack
	refused map[string]string // tokens that were not executed, and what the client was told
	twice   []again

	read   int64            // so many entries have been looked at
	last   string           // of them
	loose  map[string]int64 // entries that no client has had acknowledged yet
	latest map[string]int64 // the newest token of each connection
	sums   map[string]int64 // of what was written under WATCH, the newest number
	seen   struct{ entries, acks, missing int }
}

func newJournal(c *testbed.Cluster) *journal {
	return &journal{
		c: c, reigns: []*reign{{port: c.Redis[0].Port}}, refused: map[string]string{},
		loose: map[string]int64{}, latest: map[string]int64{}, sums: map[string]int64{},
	}
}

func (j *journal) done(a ack) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.acks = append(j.acks, a)
}

func (j *journal) refuse(token, told string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.refused[token] = told
}

func (j *journal) repeated(x again) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.twice = append(j.twice, x)
}

// promoted is what a server writes down when it becomes a master.
const promoted = "MASTER MODE enabled"

// succeed reads from the servers' logs which of them was the master when. A promotion that no Sentinel
// announced was aborted, and the server became a replica again.
func (j *journal) succeed() error {
	var all []*reign
	for _, r := range j.c.Redis {
		text, err := os.ReadFile(r.Log)
		if err != nil {
			return err
		}
		for line := range strings.Lines(string(text)) {
			words := strings.Fields(line)
			if !strings.Contains(line, promoted) || len(words) < 5 {
				continue
			}
			at, err := time.ParseInLocation("2 Jan 2006 15:04:05.000", strings.Join(words[1:5], " "), time.Local)
			if err != nil {
				return err
			}
			all = append(all, &reign{port: r.Port, from: at, coordinated: strings.Contains(line, "failover request")})
		}
	}
	slices.SortFunc(all, func(a, b *reign) int { return a.from.Compare(b.from) })
	switches := j.c.Events.Named(time.Time{}, "", "+switch-master")
	for k, x := range all {
		next := time.Now()
		if k+1 < len(all) {
			if next = all[k+1].from; all[k+1].port != x.port {
				next = next.Add(time.Second) // what is told of x may come late
			}
		}
		told := slices.ContainsFunc(switches, func(e testbed.Event) bool {
			return strings.HasSuffix(e.Payload, " "+strconv.Itoa(x.port)) && e.At.After(x.from) && e.At.Before(next)
		})
		if newest := j.reigns[len(j.reigns)-1]; told && x.from.After(newest.from) {
			j.reigns = append(j.reigns, x)
		}
	}
	return nil
}

// reignAt is that in which something was executed. Logs have milliseconds.
func (j *journal) reignAt(a ack) (int, error) {
	for _, at := range []time.Time{a.at, a.at.Add(-2 * time.Millisecond)} {
		k := len(j.reigns) - 1
		for k > 0 && j.reigns[k].from.After(at) {
			k--
		}
		if j.reigns[k].port == a.port {
			return k, nil
		}
	}
	return 0, fmt.Errorf("%s was answered as done, and executed at %v by the server at %d, which had a successor:\n%s",
		a.token, a.at.Format("15:04:05.000000"), a.port, j.history())
}

func (j *journal) history() string {
	var b strings.Builder
	for _, x := range j.reigns {
		fmt.Fprintf(&b, "  %v %d coordinated %v, kept up to %d, lost %d from %d on\n", x.from.Format("15:04:05.000"), x.port, x.coordinated, x.kept, x.missing, x.lost)
	}
	return b.String()
}

// check looks at all that has been written since it last did, while the servers are at rest
// and clients go on. What it finds has reached all replicas, and is not lost any more.
func (j *journal) check(patience time.Duration) error {
	if err := j.succeed(); err != nil {
		return err
	}
	j.mu.Lock()
	acks := j.acks
	j.acks = nil
	j.mu.Unlock()
	entries, err := j.fetch(patience)
	if err != nil {
		return err
	}
	for k, token := range entries {
		if err := j.follows(token, j.read+int64(k)+1); err != nil {
			return err
		}
	}
	if len(entries) > 0 {
		j.read, j.last = j.read+int64(len(entries)), entries[len(entries)-1]
	}
	j.seen.entries += len(entries)
	j.seen.acks += len(acks)
	for _, a := range acks {
		if err := j.judge(a); err != nil {
			return err
		}
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	for token, told := range j.refused {
		if place, done := j.loose[token]; done {
			return fmt.Errorf("%s was executed, at place %d, and its client told %q", token, place, told)
		}
	}
	for _, x := range j.twice {
		if !slices.ContainsFunc(j.reigns, func(r *reign) bool { return !r.coordinated && r.from.After(x.from) && r.from.Before(x.to) }) {
			return fmt.Errorf("%s was taken again, and no master was lost from %v to %v:\n%s", x.text, x.from, x.to, j.history())
		}
	}
	j.twice = nil
	return nil
}

// fetch reads the new entries from the master when all replicas have them.
func (j *journal) fetch(patience time.Duration) ([]string, error) {
	m, err := j.c.Master()
	if err != nil {
		return nil, err
	}
	at, err := m.Dial()
	if err != nil {
		return nil, err
	}
	defer at.Close()
	at.Timeout = patience
	upTo, err := number(at, "entries")
	if err != nil {
		return nil, err
	}
	for _, r := range j.c.Others(m) {
		err := testbed.Until(patience, func() error {
			of, err := r.Dial()
			if err != nil {
				return err
			}
			defer of.Close()
			if n, err := number(of, "entries"); err != nil || n < upTo {
				return fmt.Errorf("%s has %d entries of %d: %w", r.Name, n, upTo, err)
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	torn, err := number(at, "torn")
	if err != nil {
		return nil, err
	}
	from := max(0, j.read-torn-1) // the last one that is known must be there still
	v, err := at.Do("LRANGE", "journal", strconv.FormatInt(from, 10), strconv.FormatInt(upTo-torn-1, 10))
	if err != nil {
		return nil, err
	}
	all := testbed.Texts(v)
	if j.read > 0 {
		if len(all) == 0 || all[0] != j.last {
			return nil, fmt.Errorf("place %d held %s, which all replicas had, and holds %.1q", j.read, j.last, all)
		}
		all = all[1:]
	}
	if from > 0 {
		_, err = at.Do("EVAL", tear, "0", strconv.FormatInt(from, 10))
	}
	return all, err
}

func number(c *testbed.Client, key string) (int64, error) {
	v, err := c.Do("GET", key)
	if err != nil || v.Str == "" {
		return 0, err
	}
	return strconv.ParseInt(v.Str, 10, 64)
}

// follows takes the next entry: the tokens of a connection come in the order in which they
// were sent, each once, and what was added up under WATCH has missed nothing.
func (j *journal) follows(token string, place int64) error {
	name, rest, _ := strings.Cut(token, ":")
	text, sum, watched := strings.Cut(rest, "@")
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return fmt.Errorf("place %d holds %q, which no client should have written", place, token)
	}
	if n <= j.latest[name] {
		return fmt.Errorf("place %d: %s was executed behind %d of the same connection", place, token, j.latest[name])
	}
	j.latest[name] = n
	j.loose[token] = place
	if !watched {
		return nil
	}
	key, text, _ := strings.Cut(sum, "=")
	if n, err = strconv.ParseInt(text, 10, 64); err != nil || n != j.sums[key]+1 {
		return fmt.Errorf("place %d: %s was written under WATCH behind %d", place, token, j.sums[key])
	}
	j.sums[key] = n
	return nil
}

// judge looks for what was acknowledged. Replicas receive in order: a master that has lost
// something has lost all behind it too.
func (j *journal) judge(a ack) error {
	k, err := j.reignAt(a)
	if err != nil {
		return err
	}
	x := j.reigns[k]
	if place, there := j.loose[a.token]; there {
		delete(j.loose, a.token)
		if place != a.place {
			return fmt.Errorf("%s is at place %d, its client was told %d", a.token, place, a.place)
		}
		x.kept = max(x.kept, place)
	} else {
		x.missing++
		j.seen.missing++
		if x.lost == 0 || a.place < x.lost {
			x.lost = a.place
		}
	}
	later := j.reigns[k+1:]
	switch {
	case x.lost == 0:
	case len(later) == 0:
		return fmt.Errorf("%s, place %d of the server at %d, is lost, and that has no successor:\n%s", a.token, a.place, a.port, j.history())
	case !slices.ContainsFunc(later, func(x *reign) bool { return !x.coordinated }):
		return fmt.Errorf("%s, place %d of the server at %d, is lost by a coordinated failover:\n%s", a.token, a.place, a.port, j.history())
	case x.kept > x.lost:
		return fmt.Errorf("%s: what came later is there, and place %d is not:\n%s", a.token, x.lost, j.history())
	}
	return nil
}
