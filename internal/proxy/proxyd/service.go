package proxyd

import (
	"encoding/json"
	"net"

	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/rules/service"
	"gosentinel/internal/wire/resp"
)

// serviceOrder is the command with which a Sentinel polls an embedded proxy.
//
// Rule: O-146.
const serviceOrder = "SERVICE"

// answerService needs its own goroutine, because waiting for a busy worker must not delay the leases.
// probe is a copy, because the loop continues to change its own.
func answerService(q order, e *engine.Engine, probe masterProbe) {
	s := e.Service()
	s.Failure = probe.explain(s.Failure)
	q.answer <- serviceReply(s)
}

// explain returns the probe's problem, unless the engine's failure is the proxy's own or that of another server.
func (p *masterProbe) explain(f service.Failure) service.Failure {
	if p.problem == "" || (f.Cause != "" && f.Server != p.master) {
		return f
	}
	return service.Failure{
		Cause: p.problem, Step: "If the master closes new connections, check its maxclients. Otherwise check the route to it and the certificates",
		IsPartial: f.Cause == "", // the probe tests only a new connection
		Server:    p.master,
	}
}

func serviceReply(s service.Sample) resp.Value {
	text, _ := json.Marshal(s) // strings and numbers cannot fail
	return resp.Str(string(text))
}

// AskService returns an embedded proxy's sample, and whether the proxy has replied.
func AskService(child *net.UnixConn) (s service.Sample, hasReplied bool) {
	v, err := Ask(child, serviceOrder)
	if err != nil {
		return s, false
	}
	err = json.Unmarshal([]byte(v.Str), &s)
	return s, err == nil
}
