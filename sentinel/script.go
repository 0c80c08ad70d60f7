package sentinel

import (
	"fmt"
	"slices"
	"time"

	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/scripts"
)

// scriptNode turns the decisions of the script queue into effects and events.
//
// Rule: B-920 to B-925.
type scriptNode struct {
	scheduleEntry
	scripts.Queue
}

// queueScript queues a run of a client-reconfig-script. touch makes scriptNode.act run at the end of this step.
func (c *Core) queueScript(job scripts.Job) {
	c.scripts.Add(job)
	c.touch(&c.scripts)
}

// act starts the scripts that are due, and kills those that have run for too long.
func (s *scriptNode) act(c *Core) {
	for _, order := range s.Advance(c.now.Mono, c.params.ScriptMaxRuntime) {
		j := order.Job
		if order.Kill {
			c.publishEvent(event.ScriptTimeout, event.Event{Payload: fmt.Sprintf("%s %d", j.Argv[0], j.PID)}, nil)
			c.emit(KillJob{Job: JobID(j.ID)})
		} else {
			c.emit(RunScript{Job: JobID(j.ID), Argv: slices.Clone(j.Argv)})
		}
	}
}

func (s *scriptNode) due(c *Core) time.Duration { return s.Due(c.params.ScriptMaxRuntime) }

// scriptUp records that a script has started. PID 0 means that it could not start, which counts as exit code 2, so
// that it is not retried.
//
// Rule: B-924.
func (c *Core) scriptUp(in ScriptUp) {
	j := c.scripts.Find(uint64(in.Job))
	if j == nil {
		return
	}
	if in.PID == 0 {
		c.scriptEnded(j, 2, 0)
		return
	}
	j.Started(c.now.Mono, in.PID)
	c.publishEvent(event.ScriptChild, event.Event{Payload: itoa(in.PID)}, nil)
	c.touch(&c.scripts)
}

// scriptDone records that a script has exited.
func (c *Core) scriptDone(in ScriptDone) {
	j := c.scripts.Find(uint64(in.Job))
	if j == nil {
		return
	}
	c.publishEvent(event.ScriptChildEnd, event.Event{Payload: fmt.Sprintf("%d %d %d", j.PID, in.Code, in.Signal)}, nil)
	c.scriptEnded(j, in.Code, in.Signal)
}

// scriptEnded passes the result to the queue, which may schedule a retry, and publishes -script-error if the script
// has failed permanently.
func (c *Core) scriptEnded(j *scripts.Job, code, signal int) {
	c.touch(&c.scripts)
	if c.scripts.Exited(j, code, signal, c.now.Mono, c.params.ScriptRetryDelay) {
		c.publishEvent(event.ScriptError, event.Event{Payload: fmt.Sprintf("%s %d %d", j.Argv[0], signal, code)}, nil)
	}
}
