package proxyd

import (
	"net"
	"strconv"

	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/rules/service"
	"gosentinel/internal/wire/resp"
)

// serviceOrder is the command with which a Sentinel polls an embedded proxy.
//
// Rule: O-146.
const serviceOrder = "SERVICE"

// answerService needs its own goroutine, because waiting for a busy worker must not delay the leases.
// masterError is that of the proxy's own probe, which needs no client.
func answerService(q order, e *engine.Engine, masterError string) {
	s := e.Service()
	if masterError != "" {
		s.Failure = service.Failure{
			Cause: masterError, Step: "Check whether the master has reached its maxclients, and then the route to it and the proxy's TLS settings",
			IsPartial: s.Failure.Cause == "" || s.Failure.IsPartial, // the probe tests only a new connection
		}
	}
	q.answer <- serviceReply(s)
}

func serviceReply(s service.Sample) resp.Value {
	return resp.List(resp.Str(s.Failure.Cause), resp.Str(s.Failure.Step), resp.Str(s.LastError),
		resp.Str(strconv.FormatUint(s.Served, 10)), resp.Str(strconv.FormatUint(s.Unserved, 10)), resp.Str(strconv.FormatBool(s.Failure.IsPartial)))
}

// AskService returns an embedded proxy's sample, and whether the proxy has replied.
func AskService(child *net.UnixConn) (service.Sample, bool) {
	const cause, step, lastError, served, unserved, isPartial, fields = 0, 1, 2, 3, 4, 5, 6
	v, err := Ask(child, serviceOrder)
	if err != nil || len(v.Elems) != fields {
		return service.Sample{}, false
	}
	s := service.Sample{Failure: service.Failure{Cause: v.Elems[cause].Str, Step: v.Elems[step].Str}, LastError: v.Elems[lastError].Str}
	s.Served, _ = strconv.ParseUint(v.Elems[served].Str, 10, 64) // answerService has formatted both
	s.Unserved, _ = strconv.ParseUint(v.Elems[unserved].Str, 10, 64)
	s.Failure.IsPartial = v.Elems[isPartial].Str == "true"
	return s, true
}
