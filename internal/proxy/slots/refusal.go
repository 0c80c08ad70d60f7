package slots

import (
	"bytes"
	"slices"

	"gosentinel/internal/resp"
)

// refusals are the whole texts by which servers refuse a request before anything of it is executed.
var refusals = []string{
	"READONLY You can't write against a read only replica.",
	"LOADING Redis is loading the dataset in memory", "LOADING Valkey is loading the dataset in memory",
	"MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.",
	"TRYAGAIN Multiple keys request during rehashing of slot",
	"CLUSTERDOWN The cluster is down", "CLUSTERDOWN The cluster is down and only accepts read commands", "CLUSTERDOWN Hash slot not served",
}

// IsProof reports whether an answer that begins with an error like a refusal proves that nothing of a request was executed. The request
// is in multibulk form, slot that of its keys. Scripts, and commands that are not in the table, may have errors of their own choice,
// after whatever they have done: of theirs only the servers' own texts count. What a replica says of a write in the middle of a
// script is none: the script may have published something before.
//
// Rule: P-46.
func IsProof(request, answer []byte, slot int) bool {
	var c *Command
	if words := resp.FirstWords(request, 2); len(words) > 0 {
		c = Find(words)
	}
	if c != nil && c.Way != Script {
		return true
	}
	text, _, _ := bytes.Cut(answer[1:], []byte("\r\n"))
	if words := bytes.Split(text, []byte(" ")); len(words) == 3 && (string(words[0]) == "MOVED" || string(words[0]) == "ASK") {
		at, ok := resp.ParseInt(words[1])
		return ok && (c == nil || int(at) == slot) && bytes.IndexByte(words[2], ':') >= 0
	}
	return slices.Contains(refusals, string(text))
}
