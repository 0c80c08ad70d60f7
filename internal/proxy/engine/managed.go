package engine

import (
	"slices"
	"strings"

	"gosentinel/internal/proxy/managed"
	"gosentinel/internal/wire/resp"
)

// changesManagedConfig reports whether c would change configuration that `apply` or the chart owns.
func (s *session) changesManagedConfig(c *command) bool {
	return s.worker.engine.options.ManagedBy.Guards(c.Name)
}

// guardConfig serves such a command without sending it. It confirms a CONFIG SET whose values the
// server already has, because some libraries send one at startup. The query runs as the client's
// user, so it reveals nothing that the client could not read.
//
// Rule: P-120.
func (s *session) guardConfig(c *command) {
	owner := s.worker.engine.options.ManagedBy
	if c.Name != "config|set" {
		s.reply(s.refuseChange(owner.Refusal(c.Name)))
		return
	}
	if len(c.args) < 4 || len(c.args)%2 != 0 {
		s.wrongArity(c)
		return
	}
	var requested []managed.Setting
	query := []string{"CONFIG", "GET"}
	for pair := range slices.Chunk(c.args[2:], 2) {
		name := strings.ToLower(string(pair[0]))
		requested = append(requested, managed.Setting{Name: name, Value: string(pair[1])})
		query = append(query, name)
	}
	s.ask(resp.AppendCommand(nil, query...), func(r *request) {
		if r.failed() {
			return
		}
		current, fields := map[string]string{}, parse(r.reply).Elems
		for i := 0; i+1 < len(fields); i += 2 {
			current[strings.ToLower(fields[i].Str)] = fields[i+1].Str
		}
		reply := replyOK
		if refusal := owner.Judge(requested, current); refusal != "" {
			reply = s.refuseChange(refusal)
		}
		r.setReply([]byte(reply))
	}).shared = true
}

// refuseChange logs a refusal, which some libraries hide from the application, and returns its reply.
func (s *session) refuseChange(refusal string) string {
	s.worker.engine.LogRefusal("refused a change of the servers' configuration", "address", s.sock.PeerAddress(), "reply", refusal)
	return errorReply(refusal)
}
