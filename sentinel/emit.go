package sentinel

import (
	"fmt"
	"strconv"
	"strings"

	"gosentinel/quorum"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/scripts"
)

// maxPayload is how many bytes of an event's payload are told: the original's
// buffer of 1024 with its closing NUL.
const maxPayload = 1023

// event tells an event about i: its description, then extra.
//
// Rule: B-901, B-903.
func (c *Core) event(t event.Type, i *instance, extra string) {
	c.say(t, c.about(i, extra), i.of)
}

// about is what an event about i tells.
func (c *Core) about(i *instance, extra string) event.Event {
	at := c.text(i.addr)
	e := event.Event{Payload: i.describe(c) + extra, Master: i.of.name, Kind: i.kind.String(), Instance: replication.Join(at.host, at.port)}
	if i.kind == kindPeer {
		e.RunID = i.name
	}
	return e
}

// sayEpoch tells of a new current epoch.
func (c *Core) sayEpoch(t event.Type, epoch quorum.Epoch, m *master) {
	c.say(t, event.Event{Payload: strconv.FormatUint(uint64(epoch), 10), Epoch: uint64(epoch)}, m)
}

// sayVote tells of a vote of ours.
func (c *Core) sayVote(m *master, candidate quorum.RunID, epoch quorum.Epoch) {
	c.say(event.VoteForLeader, event.Event{
		Payload: string(candidate) + " " + strconv.FormatUint(uint64(epoch), 10),
		RunID:   string(candidate), Epoch: uint64(epoch),
	}, m)
}

// sayAddress tells clients where the master is from now on.
func (c *Core) sayAddress(t event.Type, m *master, from, to endpointText) {
	c.say(t, event.Event{
		Payload: fmt.Sprintf("%s %s %d %s %d", m.name, from.host, from.port, to.host, to.port),
		Master:  m.name, Kind: kindMaster.String(), Instance: replication.Join(to.host, to.port),
	}, m)
}

// say tells an event, of which e has the payload and what that says; m, if not
// nil, is the master it is tied to, whose notification script hears of warnings.
//
// Rule: B-901, B-920, E-40.
func (c *Core) say(t event.Type, e event.Event, m *master) {
	e.Name, e.Level, e.LogOnly = t.Name(), t.Level(), t.Level() == event.LevelDebug
	e.Payload = e.Payload[:min(len(e.Payload), maxPayload)]
	// An event waits for pending writes if it could reveal state that a crash would undo. One that reveals only
	// the master's address need not wait once that address is durable.
	revealsDurableAddr := t.Gate() == event.GateAddress && m.view.seq <= c.durableSeq
	if t.Gate() == event.GateOpen || revealsDurableAddr {
		c.emitNow(Emit{e})
	} else {
		c.emit(Emit{e})
	}
	if m != nil {
		c.report(t, &e, m)
	}
	if e.Level == event.LevelWarning && m != nil && m.options.NotificationScript != "" {
		c.notify(t, &e, m)
	}
}

// logLine writes a line to the log only.
func (c *Core) logLine(level event.Level, text string) {
	c.emit(Emit{event.Event{Payload: text, Level: level, LogOnly: true}})
}

// logCoded is logLine for a line that has a code. e holds the code and its related fields.
func (c *Core) logCoded(level event.Level, e event.Event, text string) {
	e.Payload, e.Level, e.LogOnly = text, level, true
	c.emit(Emit{e})
	c.reportLoss(&e)
}

// publishView tells the View the address that clients are given for m.
//
// Rule: B-402, R-15.
func (c *Core) publishView(m *master) {
	c.emit(c.shown(m))
	if m.view.seq <= c.durableSeq {
		m.view.from = endpointText{} // that switch is no secret any more
	}
	m.view.seq = c.requiredSeq
}

// publishHeardView is publishView, for an address that a peer announces: it is durable there.
//
// Rule: E-40.
func (c *Core) publishHeardView(m *master) {
	c.emitNow(c.shown(m))
	m.view = clientView{}
}

func (c *Core) shown(m *master) Show {
	addr := m.current()
	return Show{Master: m.name, Host: addr.Shown(c.announceHostnames), Port: addr.Port}
}

// clientView is what clients are told of the address of a master.
type clientView struct {
	seq  Seq          // the write that the last Show waits for
	from endpointText // the address before a switch that waits for that write; "" = none
}

// toldLast is the address that clients were told last: not the one of a switch
// of our own that is still being written.
func (c *Core) toldLast(m *master) (last endpointText, isSwitchPending bool) {
	if m.view.seq > c.durableSeq && m.view.from.host != "" {
		return m.view.from, true
	}
	return c.text(m.addr), false
}

// runReconfigScript tells m's client-reconfig script of a new address.
//
// Rule: B-921.
func (c *Core) runReconfigScript(m *master, role string, from, to endpointText) {
	if m.options.ClientReconfigScript != "" {
		argv := []string{m.options.ClientReconfigScript, m.name, role, "start", from.host, itoa(from.port), to.host, itoa(to.port)}
		c.queueScript(scripts.Job{Rank: scripts.MasterSwitch, Argv: argv, StartAt: c.now.Mono})
	}
}

func equalFold(a, b string) bool { return strings.EqualFold(a, b) }

// saySwitchHeard is recordAndSaySwitch, for an address that a peer announces, which is
// durable there. A switch of ours that has not been written yet is told no
// more: to clients it has not happened.
//
// Rule: B-730, E-40.
func (c *Core) saySwitchHeard(m *master, to endpointText) {
	from, _ := c.toldLast(m)
	c.sayAddress(event.SwitchMasterHeard, m, from, to)
}

// recordAndSaySwitch tells that clients have to go elsewhere.
//
// Rule: B-730.
func (c *Core) recordAndSaySwitch(m *master, from, to endpointText) {
	// Until the write is done clients know the address before, and not that of a switch they never
	// saw.
	m.view.from, _ = c.toldLast(m)
	m.view.seq = c.requiredSeq
	c.sayAddress(event.SwitchMaster, m, from, to)
}
