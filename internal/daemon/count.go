package daemon

import (
	"gosentinel/sentinel"
)

// count counts an input for who scrapes.
//
// Rule: O-10.
func (n *node) count(in sentinel.Input) {
	if n.metrics != nil {
		n.observe(func() { n.countInput(in) })
	}
}

func (n *node) countInput(in sentinel.Input) {
	kind := "tick"
	switch in := in.(type) {
	case sentinel.LinkUp:
		kind = "link_up"
	case sentinel.LinkDown:
		kind = "link_down"
	case sentinel.Answer:
		kind = "answer"
	case sentinel.Hello:
		kind = "hello"
	case sentinel.Request:
		kind = "request"
	case sentinel.Resolved:
		kind = "resolved"
		n.metrics.LookedUp(in.Reason == "")
	case sentinel.Persisted:
		kind = "persisted"
		n.metrics.Saved(in.Took, in.Reason == "")
	case sentinel.ScriptUp, sentinel.Slept, sentinel.SecretReloaded, sentinel.Stopping, sentinel.Access, sentinel.Certificate, sentinel.Acks:
		kind = "other"
	case sentinel.ScriptDone:
		kind = "script"
		n.metrics.Script(scriptResult(in))
	}
	n.metrics.Told(kind)
}

func scriptResult(in sentinel.ScriptDone) string {
	switch {
	case in.Signal != 0:
		return "killed"
	case in.Code != 0:
		return "failed"
	}
	return "ok"
}
