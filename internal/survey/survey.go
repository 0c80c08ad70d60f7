package survey

import (
	"cmp"
	"context"
	"fmt"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"gosentinel/internal/wire/reply"
	"gosentinel/sentinel/status"
)

// Query is what Survey asks.
type Query struct {
	Only    bool     // ask no other Sentinel than the first
	Masters []string // only these; nil = all that each one watches
	Deep    bool     // replicas, Sentinels and CKQUORUM of each master, too
	Explain bool     // the explanation of each master, too
	Brief   bool     // neither of these from the others: they name their masters
}

// Survey is what Sentinels say. The first is the one whose address was given; the
// others are those that were discovered from it, by address.
type Survey struct {
	At        time.Time
	Sentinels []Sentinel
}

// Sentinel is what one Sentinel says.
type Sentinel struct {
	Address string
	RunID   string // "" = unknown: it could not be asked, or is older than Redis 6.2
	Info    Fields
	Masters []Master // by name
	Err     error    // why it could not be asked; then it says nothing
	// Clock is how far its clock is ahead of the local one, give or take ClockError. Both are 0 if it
	// does not report its time.
	Clock, ClockError time.Duration

	// The rest is set by Discover.
	PeersErr  error  // why some of its peers may be missing
	ListedID  string // the run ID under which a peer lists it
	peers     []peer
	listedFor map[string]bool // the masters for which another Sentinel lists it
}

// Name gives the address of the Sentinel with a run id, else what is told of the id.
func (s *Survey) Name(runID string) string {
	for i := range s.Sentinels {
		if runID != "" && s.Sentinels[i].RunID == runID {
			return s.Sentinels[i].Address
		}
	}
	return runID[:min(8, len(runID))]
}

// Kinds of Sentinels.
const (
	Ours     = "gosentinel"
	Original = "original"
)

// Kind reports whether it is a gosentinel or a Redis Sentinel, or "" if it did not reply.
func (s *Sentinel) Kind() string {
	switch {
	case s.Info["gosentinel_version"] != "":
		return Ours
	case len(s.Info) > 0:
		return Original
	}
	return ""
}

// Version is its own, and "" if unknown.
func (s *Sentinel) Version() string {
	return cmp.Or(s.Info["gosentinel_version"], s.Info["valkey_version"], s.Info["redis_version"])
}

// Program is what it runs, for people: as `redis 7.0.15`.
func (s *Sentinel) Program() string {
	switch {
	case s.Kind() == Ours:
		return Ours + " " + s.Version()
	case s.Info["valkey_version"] != "":
		return "valkey " + s.Version()
	}
	return "redis " + s.Version()
}

// Master gives what it says of one master, nil if it watches none of that name.
func (s *Sentinel) Master(name string) *Master {
	i, ok := slices.BinarySearchFunc(s.Masters, name, func(m Master, name string) int { return cmp.Compare(m.Name, name) })
	if !ok {
		return nil
	}
	return &s.Masters[i]
}

// Master is what one Sentinel says of one master.
type Master struct {
	Name   string
	Called string // what this Sentinel calls it, if that is another name: a shard of a Redis Cluster
	Fields Fields // of SENTINEL MASTER
	// The rest is there after a Deep query only.
	Replicas  []Fields
	Sentinels []Fields // the others
	Quorum    string   // what CKQUORUM says
	QuorumOK  bool
	// Explanation is there after a query with Explain; nil if there is none.
	Explanation *status.Explanation
}

// State is up, suspected, down or failing_over.
func (m *Master) State() string {
	switch {
	case m.Fields.Has("failover_in_progress"):
		return "failing_over"
	case m.Fields.Has("o_down"):
		return "down"
	case m.Fields.Has("s_down"):
		return "suspected"
	}
	return "up"
}

// Survey queries the Sentinels that Discover finds. If q names masters, it omits the other Sentinels
// that have nothing to do with them. The error is why the first could not be queried; the error of
// another is in its entry.
//
// Rule: O-12, O-61.
func (a *Asker) Survey(ctx context.Context, first string, q Query) (*Survey, error) {
	s := &Survey{At: time.Now()}
	s.Sentinels = a.Discover(ctx, first, nil, q)
	if err := s.Sentinels[0].Err; err != nil || q.Only {
		return s, err
	}
	s.Sentinels = slices.DeleteFunc(s.Sentinels, func(x Sentinel) bool {
		isUnrelated := q.Masters != nil && x.Err == nil && len(x.Masters) == 0 && !slices.ContainsFunc(q.Masters, x.IsListedFor)
		return isUnrelated && x.Address != first
	})
	s.align(a.clusterNames(ctx, s))
	return s, nil
}

// each queries several Sentinels concurrently. A panic in a query is raised again
// on the caller's goroutine, where the daemon can contain it.
func each(addresses []string, query func(address string) Sentinel) []Sentinel {
	all := make([]Sentinel, len(addresses))
	panics := make(chan string, len(addresses))
	var wg sync.WaitGroup
	for i, address := range addresses {
		wg.Go(func() {
			defer func() {
				if reason := recover(); reason != nil {
					panics <- fmt.Sprintf("%v\n%s", reason, debug.Stack())
				}
			}()
			all[i] = query(address)
		})
	}
	wg.Wait()
	if len(panics) > 0 {
		panic(<-panics)
	}
	return all
}

// Sentinel asks one Sentinel alone.
func (a *Asker) Sentinel(ctx context.Context, address string, q Query) Sentinel {
	s := Sentinel{Address: address}
	commands := [][]string{{"INFO"}, {"SENTINEL", "MYID"}}
	if q.Masters == nil {
		commands = append(commands, []string{"SENTINEL", "MASTERS"})
	}
	for _, name := range q.Masters {
		commands = append(commands, []string{"SENTINEL", "MASTER", name})
	}
	asked := time.Now()
	answers := a.AskAll(ctx, address, commands)
	if s.Err = answers[0].Err; s.Err != nil {
		return s
	}
	s.Info, s.RunID = reply.InfoFields(answers[0].Text()), answers[1].Text()
	s.compareClock(asked, time.Now())
	for _, answer := range answers[2:] {
		switch {
		case answer.Err != nil && (q.Masters == nil || Code(answer.Err) != "ERR"):
			s.Err = answer.Err
			return s
		case answer.Err != nil: // it watches no such master
		case q.Masters == nil:
			for _, f := range ListOf(answer.Value) {
				s.Masters = append(s.Masters, Master{Name: f["name"], Fields: f})
			}
		default:
			f := FieldsOf(answer.Value)
			s.Masters = append(s.Masters, Master{Name: f["name"], Fields: f})
		}
	}
	slices.SortFunc(s.Masters, func(x, y Master) int { return cmp.Compare(x.Name, y.Name) })
	if q.Deep {
		s.Err = a.deepen(ctx, &s)
	}
	if q.Explain && s.Err == nil {
		s.Err = a.explain(ctx, &s, q.Deep)
	}
	return s
}

// compareClock assumes that the time in INFO was read between the request and the reply.
func (s *Sentinel) compareClock(asked, answered time.Time) {
	if told, ok := s.Info.Int("server_time_usec"); ok {
		s.ClockError = answered.Sub(asked) / 2
		s.Clock = time.UnixMicro(told).Sub(asked.Add(s.ClockError))
	}
}

// deepen asks what there is around each master.
func (a *Asker) deepen(ctx context.Context, s *Sentinel) error {
	var commands [][]string
	for i := range s.Masters {
		for _, about := range []string{"REPLICAS", "SENTINELS", "CKQUORUM"} {
			commands = append(commands, []string{"SENTINEL", about, s.Masters[i].Name})
		}
	}
	answers := a.AskAll(ctx, s.Address, commands)
	for i := range s.Masters {
		m, of := &s.Masters[i], answers[3*i:]
		if err := cmp.Or(of[0].Err, of[1].Err); err != nil && Code(err) != "ERR" {
			return err
		}
		m.Replicas, m.Sentinels = ListOf(of[0].Value), ListOf(of[1].Value)
		a.options.NoteReplicas(m.Replicas)
		m.Quorum, m.QuorumOK = of[2].Text(), of[2].Err == nil
		if of[2].Err != nil {
			m.Quorum = Reason(of[2].Err)
		}
	}
	return nil
}

// Table is who says what of one master.
type Table struct {
	Master string
	Rows   []Row // in the order of Survey.Sentinels; those that did not answer are left out
	// Address and Epoch are what most say: host:port and config epoch.
	Address string
	Epoch   int64
}

// Row is what one Sentinel says. Master is nil if it does not monitor the master although a peer
// lists it for that master, and so counts it toward the majority.
type Row struct {
	Sentinel *Sentinel
	Master   *Master
	// Disagrees: it names another address or config epoch than most.
	Disagrees bool
}

// Tables merges what was said: one table for each master, by name.
func (s *Survey) Tables() []Table {
	var names []string
	for i := range s.Sentinels {
		for j := range s.Sentinels[i].Masters {
			names = append(names, s.Sentinels[i].Masters[j].Name)
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	tables := make([]Table, len(names))
	for i, name := range names {
		tables[i] = s.table(name)
	}
	return tables
}

// claim is where a Sentinel says that a master is.
type claim struct {
	address string
	epoch   int64
}

func (s *Survey) table(name string) Table {
	t := Table{Master: name}
	counts := map[claim]int{}
	for i := range s.Sentinels {
		if s.Sentinels[i].Err != nil {
			continue
		}
		r := Row{Sentinel: &s.Sentinels[i], Master: s.Sentinels[i].Master(name)}
		if r.Master == nil && !r.Sentinel.listedFor[name] {
			continue // Sentinels may monitor different sets of masters
		}
		t.Rows = append(t.Rows, r)
		if r.Master != nil {
			counts[r.claim()]++
		}
	}
	var most claim
	for i := range t.Rows {
		if t.Rows[i].Master == nil {
			continue
		}
		// Of two that are named as often the newer one counts, then the one that was named first.
		if c := t.Rows[i].claim(); cmp.Or(cmp.Compare(counts[c], counts[most]), cmp.Compare(c.epoch, most.epoch)) > 0 {
			most = c
		}
	}
	t.Address, t.Epoch = most.address, most.epoch
	for i := range t.Rows {
		t.Rows[i].Disagrees = t.Rows[i].Master != nil && t.Rows[i].claim() != most
	}
	return t
}

func (r *Row) claim() claim {
	return claim{r.Master.Fields.Address(), r.Master.Fields.Number("config-epoch")}
}
