package history

import (
	"strings"

	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/status"
)

// How many reports SENTINEL HISTORY lists.
const (
	usualLimit = 20
	mostLimit  = 1000
)

// Command answers SENTINEL HISTORY, whose words args are. watched tells whether
// there is a master of that name: one that is gone may have a history still.
// isCluster is called only for other names.
//
// Rule: O-34, K-2.23.
func (s *Store) Command(args [][]byte, watched, isCluster func(name string) bool) resp.Value {
	words := make([]string, 0, len(args))
	for _, a := range args[2:] {
		words = append(words, string(a))
	}
	render := (*status.Report).Headline
	whole := (*status.Report).Text
	if n := len(words); n > 0 && strings.EqualFold(words[n-1], "JSON") {
		render, whole = (*status.Report).JSON, (*status.Report).JSON
		words = words[:n-1]
	}
	if len(words) == 2 && strings.EqualFold(words[0], "ID") {
		r := s.Find(words[1])
		if r == nil {
			return resp.Err("ERR No such report")
		}
		return resp.Str(whole(r))
	}
	q := Query{Limit: usualLimit}
	if n := len(words); n > 1 && strings.EqualFold(words[n-2], "LIMIT") {
		limit, ok := resp.ParseInt([]byte(words[n-1]))
		if !ok || limit < 1 || limit > mostLimit {
			return resp.Err("ERR value is out of range, must be positive")
		}
		q.Limit, words = int(limit), words[:n-2]
	}
	switch len(words) {
	case 0:
	case 1:
		q.Master = words[0]
	default:
		return resp.Err("ERR syntax error")
	}
	isMaster := q.Master == "" || watched(q.Master)
	q.Cluster = !isMaster && isCluster(q.Master)
	found := s.List(q)
	if len(found) == 0 && !isMaster && !q.Cluster {
		return resp.Err("ERR No such master with that name")
	}
	lines := make([]resp.Value, len(found))
	for i, r := range found {
		lines[i] = resp.Str(render(r))
	}
	return resp.List(lines...)
}
