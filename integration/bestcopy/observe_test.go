package bestcopy

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"time"

	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/workload"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/resp"
)

// poll waits until condition returns nil, and returns its last error after limit.
func poll(limit time.Duration, condition func() error) error {
	deadline := time.Now().Add(limit)
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	for {
		err := condition()
		if err == nil {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("not within %v: %w", limit, err)
		}
		<-ticker.C
	}
}

// holds checks invariant throughout period and returns its first error.
func holds(period time.Duration, invariant func() error) error {
	deadline := time.Now().Add(period)
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	for {
		err := invariant()
		if err != nil || time.Now().After(deadline) {
			return err
		}
		<-ticker.C
	}
}

func info(server *testbed.Redis, section string) (reply.Fields, error) {
	text, err := server.Do("INFO", section)
	return reply.InfoFields(text.Str), err
}

// writesOn returns after how many writes the group had exactly the values that a server has now.
func (g *group) writesOn(server *testbed.Redis) (int, error) {
	c, err := server.Dial()
	if err != nil {
		return 0, err
	}
	defer c.Close()
	for _, writes := range slices.Sorted(maps.Keys(g.checkpoints)) {
		err = g.data.Holds(c, g.checkpoints[writes])
		if !errors.Is(err, workload.ErrWrongData) {
			return writes, err
		}
	}
	return 0, fmt.Errorf("%s has data that the group never had: %w", server.Name, err)
}

// sentinelsRunning returns an error if a Sentinel has exited.
func (g *group) sentinelsRunning() error {
	for _, s := range g.Sentinels {
		if !s.Running() {
			return fmt.Errorf("%s has exited with status %d", s.Name, s.ExitCode())
		}
	}
	return nil
}

// serving returns the master that all Sentinels name, if it accepts writes.
func (g *group) serving() (*testbed.Redis, error) {
	master, err := g.Master()
	if err != nil {
		return nil, err
	}
	// This write changes neither the data nor the replication offset.
	_, err = master.Do("DEL", "absent")
	if err != nil {
		return nil, fmt.Errorf("write to %s: %w", master.Name, err)
	}
	return master, master.IsMaster()
}

// replicatesFrom returns nil if every other running server is a linked replica with the
// master's replication ID. No other copy then exists that could replace the master's.
func (g *group) replicatesFrom(master *testbed.Redis) error {
	source, err := info(master, "replication")
	if err != nil {
		return err
	}
	for _, server := range g.Others(master) {
		if !server.Running() {
			continue
		}
		fields, err := info(server, "replication")
		if err != nil {
			return err
		}
		linked := fields["master_link_status"] == "up" && fields["master_replid"] == source["master_replid"]
		if !linked {
			return fmt.Errorf("%s does not replicate from %s: role %s, master port %q, link %q",
				server.Name, master.Name, fields["role"], fields["master_port"], fields["master_link_status"])
		}
	}
	return nil
}

// converged returns the serving master if all running servers replicate from it, and no
// Sentinel considers it down or is failing it over.
func (g *group) converged() (*testbed.Redis, error) {
	master, err := g.serving()
	if err != nil {
		return nil, err
	}
	for _, s := range g.Sentinels {
		state, err := s.State(g.Name)
		if err != nil {
			return nil, err
		}
		if state["flags"] != "master" {
			return nil, fmt.Errorf("%s reports the flags %s for %s", s.Name, state["flags"], master.Name)
		}
	}
	return master, errors.Join(g.replicatesFrom(master), g.membersValid())
}

// membersValid returns nil if the group is asynchronous, or every running server is a valid member.
func (g *group) membersValid() error {
	if !g.options.synchronous {
		return nil
	}
	for _, s := range g.Sentinels {
		status, err := s.Do("SENTINEL", "SYNC", g.Name)
		if err != nil {
			return err
		}
		fields := reply.FieldsOf(status)
		if fields["state"] != "active" {
			return fmt.Errorf("%s reports the state %s: %s", s.Name, fields["state"], fields["reason"])
		}
		states := map[string]string{}
		label := slices.IndexFunc(status.Elems, func(v resp.Value) bool { return v.Str == "members" })
		for _, value := range status.Elems[label+1].Elems {
			member := reply.FieldsOf(value)
			states[member["address"]] = member["state"]
		}
		for _, server := range g.Redis {
			if server.Running() && states[server.Addr()] != "valid" {
				return fmt.Errorf("%s does not report %s as a valid member", s.Name, server.Name)
			}
		}
	}
	return nil
}

// outcome is the state in which a group ends.
type outcome struct {
	up        bool  // the Sentinels name one master, which accepts writes
	writes    int   // on that master; if there is none, the most on any running server
	unsettled error // why the group has not converged, or nil
}

func (o outcome) String() string {
	switch {
	case !o.up:
		return fmt.Sprintf("down %d", o.writes)
	case o.unsettled != nil:
		return fmt.Sprintf("up %d unsettled", o.writes)
	}
	return fmt.Sprintf("up %d", o.writes)
}

// serves reports whether the group is up with at least that many writes.
func (o outcome) serves(writes int) bool { return o.up && o.writes >= writes }

// permitAdoption names the source that a Sentinel without evidence has asked for.
func (g *group) permitAdoption() {
	advice := regexp.MustCompile("config set " + g.Name + " adopt-source ([^`]+)`")
	for _, s := range g.Sentinels {
		if match := advice.FindStringSubmatch(s.Tail(1 << 20)); match != nil {
			_, _ = s.Do("SENTINEL", "SET", g.Name, "gosentinel-adopt-source", match[1]) // the next poll repeats it
		}
	}
}

// finalState waits up to limit for the group to converge, checks that it stays converged on
// the same master, and returns the outcome. An error means that it could not be measured.
func (g *group) finalState(limit time.Duration) (outcome, error) {
	unsettled := poll(limit, func() error {
		if g.hasOperator {
			g.permitAdoption()
		}
		first, err := g.converged()
		if err != nil {
			return err
		}
		return holds(stablePeriod, func() error {
			master, err := g.converged()
			if err == nil && master != first {
				return fmt.Errorf("the master changed from %s to %s", first.Name, master.Name)
			}
			return err
		})
	})
	result := outcome{unsettled: unsettled}
	master, err := g.serving()
	if err == nil {
		result.up = true
		result.writes, err = g.writesOn(master)
		return result, errors.Join(err, g.sentinelsRunning())
	}
	for _, server := range g.Redis {
		if !server.Running() {
			continue
		}
		writes, err := g.writesOn(server)
		if err != nil {
			return result, err
		}
		result.writes = max(result.writes, writes)
	}
	return result, g.sentinelsRunning()
}
