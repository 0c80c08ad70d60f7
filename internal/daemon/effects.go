package daemon

import (
	"context"
	"fmt"
	"log/slog"

	"gosentinel/internal/daemon/link"
	"gosentinel/internal/daemon/logging"
	"gosentinel/internal/wire/escape"
	"gosentinel/sentinel"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/status"
)

// carryOut does what the core asks of the world, in order. Nothing here waits
// for anything.
func (n *node) carryOut(actions []sentinel.Action) {
	for _, a := range actions {
		if n.exited {
			return
		}
		n.act(a)
	}
}

func (n *node) act(a sentinel.Action) {
	switch a := a.(type) {
	case *sentinel.Send:
		n.links.Send(uint64(a.Link), uint64(a.Tag), a.Cmds)
	case sentinel.Persist:
		n.dirt.newest = max(n.dirt.newest, a.Seq)
	case sentinel.Dial:
		ip := a.Addr.IP
		if ip == "" {
			ip = a.Addr.Host
		}
		n.links.Dial(link.DialOptions{
			Link: uint64(a.Link), IP: ip, Host: a.Addr.Host, Port: a.Addr.Port, Timeout: a.Timeout, PubSub: a.PubSub, Mute: a.Mute, Abortive: a.Abortive, NoTLS: a.NoTLS,
		})
	case sentinel.Hangup:
		n.links.Hangup(uint64(a.Link))
	case sentinel.CheckAcks:
		n.links.CheckAcks(uint64(a.Link))
	case sentinel.Respond:
		n.respond(a.ID, a.Value)
	case sentinel.Emit:
		n.emit(a.Event)
	case sentinel.Tell:
		n.frontend.Publish(a.Channel, a.Payload)
	case sentinel.KeepReport:
		n.report(a.Report)
	case sentinel.Show:
		n.frontend.Show(a.Master, a.Host, a.Port, a.Gone)
	case sentinel.DiskSick:
		n.frontend.Silence(a.Silent)
	case sentinel.SetLogLevel:
		n.setLogLevel(a.Level)
	case sentinel.RunScript:
		n.scripts.run(a.Job, a.Argv)
	case sentinel.KillJob:
		n.scripts.kill(a.Job)
	case sentinel.Resolve:
		n.resolver.ask(a.Host)
	case sentinel.Exit:
		n.exited = true
		n.exit(a.Code)
	default:
		panic(fmt.Sprintf("unknown action type %T", a))
	}
}

// emit logs an event and, unless it is log-only, publishes it to its subscribers at any log level. A
// warning makes clients yield for a while. The exceptions are +monitor at startup, and log-only lines,
// which remote input can cause.
//
// Rule: B-901, C-115.
func (n *node) emit(e event.Event) {
	level := eventLevel(e.Level)
	if n.log.Enabled(context.Background(), level) {
		n.log.LogAttrs(context.Background(), level, e.Line(), attributes(e)...)
	}
	if started := n.ready == nil; started && e.Level == event.LevelWarning && !e.LogOnly {
		n.calmAt = n.clock.now().Mono + eventful
	}
	if !e.LogOnly {
		n.observe(func() { n.metrics.Event(e.Name) })
		n.frontend.Publish(e.Name, e.Payload)
	}
	if n.watcher != nil {
		n.observe(func() { n.watcher.Event(e) })
	}
}

// attributes are what an event says, for logs that have fields.
func attributes(e event.Event) (attrs []slog.Attr) {
	for _, f := range [...]struct{ key, value string }{{"event", e.Name}, {"master", e.Master}, {"kind", e.Kind}, {"instance", e.Instance}, {"run_id", e.RunID}} {
		if f.value != "" {
			attrs = append(attrs, slog.String(f.key, escape.Encode(f.value)))
		}
	}
	if e.Epoch > 0 {
		attrs = append(attrs, slog.Uint64("epoch", e.Epoch))
	}
	return attrs
}

// report hands a report on, and logs one that is over.
//
// Rule: O-40.
func (n *node) report(r *status.Report) {
	if r.Result != "unfinished" {
		n.observe(func() { n.log.Info("Failover report " + r.ID + ": " + r.Headline()) })
	}
	n.observe(func() { n.metrics.Reported(r) })
	if n.watcher != nil {
		n.observe(func() { n.watcher.Report(r) })
	}
}

// eventLevel is the log level of an event's level.
func eventLevel(l event.Level) slog.Level {
	switch l {
	case event.LevelDebug:
		return logging.LevelDebug
	case event.LevelVerbose:
		return logging.LevelVerbose
	case event.LevelNotice:
		return logging.LevelNotice
	default:
		return logging.LevelWarning
	}
}
