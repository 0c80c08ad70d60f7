package fakesentinel

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
)

// Pairs turns "a=1 b=2" into a reply of names and values. If a name is repeated, clients use its last value.
func Pairs(text string) resp.Value {
	var all []resp.Value
	for word := range strings.FieldsSeq(text) {
		name, value, _ := strings.Cut(word, "=")
		all = append(all, resp.Str(name), resp.Str(value))
	}
	return resp.List(all...)
}

// JSON returns v as a string reply.
func JSON(t *testing.T, v any) resp.Value {
	t.Helper()
	text, err := json.Marshal(v)
	require.NoError(t, err)
	return resp.Str(string(text))
}

// RunID returns the run ID of Sentinel i.
func RunID(i int) string { return strings.Repeat(string(rune('a'+i)), 40) }

// Peer returns the entry of Sentinel i in SENTINEL SENTINELS, with overriding fields.
func Peer(i int, fields string) resp.Value {
	return Pairs(fmt.Sprintf("ip=10.0.0.%d port=26379 runid=%s flags=sentinel %s", 11+i, RunID(i), fields))
}

// Master returns the entry of a healthy master m, with overriding fields.
func Master(fields string) resp.Value {
	return Pairs("name=m ip=10.1.0.1 port=6379 runid=r1 flags=master role-reported=master quorum=2 down-after-milliseconds=3000 num-other-sentinels=2 " + fields)
}

// Replicas returns a reply to SENTINEL REPLICAS. Each row overrides the fields of a healthy replica.
func Replicas(rows ...string) resp.Value {
	return list("ip=10.1.0.2 port=6379 runid=r2 flags=slave role-reported=slave master-host=10.1.0.1 master-port=6379 master-link-status=ok slave-priority=100", rows)
}

// Settings returns a reply to SENTINEL SETTINGS.
func Settings(rows ...string) resp.Value { return list("source=config-file settable=yes", rows) }

func list(defaults string, rows []string) resp.Value {
	var all []resp.Value
	for _, row := range rows {
		all = append(all, Pairs(defaults+" "+row))
	}
	return resp.List(all...)
}
