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

// maxPayload bounds an event's payload in bytes. It matches Redis Sentinel's buffer of 1024, less the final NUL.
const maxPayload = 1023

// event publishes an event about i. The payload is the description of i, followed by extra.
//
// Rule: B-901, B-903.
func (c *Core) event(t event.Type, i *instance, extra string) {
	c.publishEvent(t, c.instanceEvent(i, extra), i.of)
}

// instanceEvent builds the payload and the structured fields of an event about i.
func (c *Core) instanceEvent(i *instance, extra string) event.Event {
	at := c.announcedEndpoint(i.addr)
	e := event.Event{Payload: i.describe(c) + extra, Master: i.of.name, Kind: i.kind.String(), Instance: replication.Join(at.host, at.port)}
	if i.kind == kindPeer {
		e.RunID = i.name
	}
	return e
}

// publishEpoch publishes an event whose payload is an epoch.
func (c *Core) publishEpoch(t event.Type, epoch quorum.Epoch, m *master) {
	c.publishEvent(t, event.Event{Payload: strconv.FormatUint(uint64(epoch), 10), Epoch: uint64(epoch)}, m)
}

// publishVote publishes this Sentinel's vote.
func (c *Core) publishVote(m *master, candidate quorum.RunID, epoch quorum.Epoch) {
	c.publishEvent(event.VoteForLeader, event.Event{
		Payload: string(candidate) + " " + strconv.FormatUint(uint64(epoch), 10),
		RunID:   string(candidate), Epoch: uint64(epoch),
	}, m)
}

// publishAddressChange publishes an event with the old and the new address of m.
func (c *Core) publishAddressChange(t event.Type, m *master, from, to endpointText) {
	c.publishEvent(t, event.Event{
		Payload: fmt.Sprintf("%s %s %d %s %d", m.name, from.host, from.port, to.host, to.port),
		Master:  m.name, Kind: kindMaster.String(), Instance: replication.Join(to.host, to.port),
	}, m)
}

// publishEvent publishes an event of type t with the payload and fields of e. If m is not nil, the event also goes into its
// outage report and, if it is a warning, to its notification script.
//
// Rule: B-901, B-920, E-40.
func (c *Core) publishEvent(t event.Type, e event.Event, m *master) {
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
		c.reportEvent(t, &e, m)
	}
	if e.Level == event.LevelWarning && m != nil && m.options.NotificationScript != "" {
		c.notify(t, &e, m)
	}
}

// logLine writes a line to the log only, without publishing it to subscribers. The line waits for pending disk writes.
func (c *Core) logLine(level event.Level, text string) {
	c.emit(Emit{event.Event{Payload: text, Level: level, LogOnly: true}})
}

// logCoded is logLine for a line that has a code, by which programs recognize it. e holds the code and its related fields.
// If the code warns of data loss, the line also goes into the master's outage report.
func (c *Core) logCoded(level event.Level, e event.Event, text string) {
	e.Payload, e.Level, e.LogOnly = text, level, true
	c.emit(Emit{e})
	c.reportLoss(&e)
}

// publishView updates the address that clients are given for m. The update waits for pending writes, so that no client
// learns an address that a crash would undo.
//
// Rule: B-402, R-15.
func (c *Core) publishView(m *master) {
	c.emit(c.viewEffect(m))
	if m.view.seq <= c.durableSeq {
		m.view.from = endpointText{} // the previous switch is durable, so clients have seen it
	}
	m.view.seq = c.requiredSeq
}

// publishPeerView gives clients the address of m immediately, after it was learned from a peer's hello. Unlike
// publishView, it does not wait for this Sentinel's write: a peer saves a configuration before it announces it, so a
// crash here cannot undo the address, and a slow disk would only keep clients on the old master.
//
// Rule: E-40.
func (c *Core) publishPeerView(m *master) {
	c.emitNow(c.viewEffect(m))
	m.view = clientView{} // clients have the current address, so no switch is hidden from them any longer
}

// viewEffect returns the effect that gives clients the current address of m. During a failover, that is the promoted
// replica's as soon as its promotion is confirmed.
func (c *Core) viewEffect(m *master) Show {
	addr := m.announcedAddr()
	return Show{Master: m.name, Host: addr.Shown(c.announceHostnames), Port: addr.Port}
}

// clientView tracks which address of a master clients have been given while a switch is being saved.
type clientView struct {
	seq  Seq          // the write that the last Show waits for
	from endpointText // the address before a switch that waits for that write; "" = none
}

// addrKnownToClients returns the last address that clients were given. While a switch by this Sentinel is still being saved,
// that is the address before the switch, and isSwitchPending is true.
func (c *Core) addrKnownToClients(m *master) (last endpointText, isSwitchPending bool) {
	if m.view.seq > c.durableSeq && m.view.from.host != "" {
		return m.view.from, true
	}
	return c.announcedEndpoint(m.addr), false
}

// runReconfigScript queues m's client-reconfig-script, if it has one, with Redis Sentinel's arguments.
//
// Rule: B-921.
func (c *Core) runReconfigScript(m *master, role string, from, to endpointText) {
	if m.options.ClientReconfigScript != "" {
		argv := []string{m.options.ClientReconfigScript, m.name, role, "start", from.host, itoa(from.port), to.host, itoa(to.port)}
		c.queueScript(scripts.Job{Rank: scripts.MasterSwitch, Argv: argv, StartAt: c.now.Mono})
	}
}

func equalFold(a, b string) bool { return strings.EqualFold(a, b) }

// publishPeerSwitch publishes +switch-master for an address that a peer announces, and has therefore saved. The event
// starts from the address that clients know, because they never saw an unsaved switch by this Sentinel.
//
// Rule: B-730, E-40.
func (c *Core) publishPeerSwitch(m *master, to endpointText) {
	from, _ := c.addrKnownToClients(m)
	c.publishAddressChange(event.SwitchMasterHeard, m, from, to)
}

// recordAndPublishSwitch publishes +switch-master once the switch is saved, and records the address that clients know
// until then.
//
// Rule: B-730.
func (c *Core) recordAndPublishSwitch(m *master, from, to endpointText) {
	// If an earlier switch is still unsaved too, clients know the address before that one.
	m.view.from, _ = c.addrKnownToClients(m)
	m.view.seq = c.requiredSeq
	c.publishAddressChange(event.SwitchMaster, m, from, to)
}
