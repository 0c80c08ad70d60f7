package external

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/command"
	"gosentinel/internal/wire/resp"
)

func example(t *testing.T) Map {
	m := Map{}
	for _, rule := range []string{
		"10.0.0.1:6379 db.example.com:7001", "10.0.0.2:6379 db.example.com:7002", "10.0.0.2:26379 db.example.com:27002",
		"[FD00:0::1]:6379 [2001:db8::1]:7003", "Redis-4 four.example.com", "redis-4:6380 db.example.com:7004", "fd00::5 2001:db8::5",
	} {
		internal, external, _ := strings.Cut(rule, " ")
		require.NoError(t, m.Add(internal, external))
	}
	return m
}

func words(text string) (all []resp.Value) {
	for word := range strings.FieldsSeq(text) {
		all = append(all, resp.Str(word))
	}
	return all
}

func pairs(text string) resp.Value { return resp.Pairs(words(text)...) }

func TestInvalidRules(t *testing.T) {
	for rule, want := range map[string]string{
		"10.0.0.1:6379 other:1":     "10.0.0.1:6379 is already mapped to db.example.com:7001",
		"[fd00::1]:6379 other:1":    "already mapped",
		"REDIS-4 other":             "already mapped",
		"10.0.0.9:6379 other":       "expected two <host>:<port> addresses, or two hosts",
		"10.0.0.9:6379 other:70000": "the port must be",
		"10.0.0.9:6379 0.0.0.0:1":   "clients cannot connect to 0.0.0.0",
		"10.0.0.9 rediss://other":   "cannot set TLS",
	} {
		internal, external, _ := strings.Cut(rule, " ")
		require.ErrorContains(t, example(t).Add(internal, external), want, rule)
	}
	longest := strings.Repeat("a", 253) + ":65535"
	require.NoError(t, Map{}.Add(longest, longest))
	require.ErrorContains(t, Map{}.Add("a"+longest, "b:1"), "has 260 bytes; at most 259")
	require.ErrorContains(t, Map{}.Add("b:1", "a"+longest), "has 260 bytes; at most 259")
	full := Map{}
	for i := range MaxRules - 1 {
		full[fmt.Sprint("host", i)] = "other"
	}
	require.NoError(t, full.Add("last", "other"))
	require.ErrorContains(t, full.Add("extra", "other"), "at most 65536")
}

// Rule: K-2.29.
func TestMasterAddress(t *testing.T) {
	const command = "sentinel|get-master-addr-by-name"
	for internal, external := range map[string]string{
		"10.0.0.1 6379": "db.example.com 7001", "fd00::1 6379": "2001:db8::1 7003", "fd00::5 1": "2001:db8::5 1",
		"REDIS-4 6379": "four.example.com 6379", "redis-4 6380": "db.example.com 7004",
	} {
		require.Equal(t, resp.List(words(external)...), example(t).Reply(command, resp.List(words(internal)...)))
	}
	for _, unmapped := range []string{"10.0.0.1 6380", "10.0.0.9 6379", "10.0.0.1"} {
		require.Equal(t, resp.Err(unmappedText), example(t).Reply(command, resp.List(words(unmapped)...)))
	}
	for _, v := range []resp.Value{{Kind: resp.NullArray}, resp.Err("ERR No such master with that name")} {
		require.Equal(t, v, example(t).Reply(command, v))
	}
}

// Rule: K-2.29.
func TestInstances(t *testing.T) {
	m := example(t)
	master := pairs("name mm ip 10.0.0.1 port 6379 flags s_down,master quorum 2 notification-script /10.0.0.1 later 10.0.0.1")
	want := pairs("name mm ip db.example.com port 7001 flags s_down,master quorum 2")
	unmapped := pairs("name other ip 10.0.0.9 port 6379 flags master")
	require.Equal(t, want, m.Reply("sentinel|master", master))
	require.Equal(t, resp.Err(unmappedText), m.Reply("sentinel|master", unmapped))
	require.Equal(t, resp.List(want), m.Reply("sentinel|masters", resp.List(unmapped, master)))

	require.Equal(t, resp.List(
		pairs("name db.example.com:7002 ip db.example.com port 7002 flags slave master-host db.example.com master-port 7001"),
		pairs("name [2001:db8::1]:7003 ip 2001:db8::1 port 7003 flags slave master-host ? master-port 0"),
	), m.Reply("sentinel|replicas", resp.List(
		pairs("name 10.0.0.2:6379 ip 10.0.0.2 port 6379 flags slave master-host 10.0.0.1 master-port 6379"),
		pairs("name 10.0.0.9:6379 ip 10.0.0.9 port 6379 flags slave master-host 10.0.0.1 master-port 6379"),
		pairs("name [fd00::1]:6379 ip fd00::1 port 6379 flags slave master-host 10.0.0.9 master-port 6379"),
	)))

	require.Equal(t, resp.List(
		pairs("name abc ip db.example.com port 27002 runid abc flags sentinel"),
		pairs("name db.example.com:27002 ip db.example.com port 27002 runid abc flags sentinel"),
	), m.Reply("sentinel|sentinels", resp.List(
		pairs("name abc ip 10.0.0.2 port 26379 runid abc flags sentinel"),
		pairs("name 10.0.0.2:26379 ip 10.0.0.2 port 26379 runid abc flags sentinel"),
		pairs("name def ip redis-4 port 26379 runid def flags sentinel"),
	)))
}

// Rule: K-2.29.
func TestInfo(t *testing.T) {
	info := func(lines ...string) resp.Value { return resp.Str(strings.Join(lines, "\r\n") + "\r\n") }
	require.Equal(t, info("# Server", "redis_mode:sentinel", "", "# Sentinel", "sentinel_masters:2", "sentinel_tilt:0",
		"master0:name=a,address=b,status=ok,address=db.example.com:7001,slaves=2,sentinels=3",
		"master1:name=six,status=ok,address=2001:db8::1:7003,slaves=0,sentinels=1",
	), example(t).Reply("info", info("# Server", "redis_mode:sentinel", "listener0:name=tcp,address=10.0.0.1:6379", "", "# CPU", "",
		"# Sentinel", "sentinel_masters:3", "sentinel_tilt:0", "gosentinel_save_error:10.0.0.1",
		"master0:name=other,status=ok,address=10.0.0.9:6379,slaves=2,sentinels=3",
		"master1:name=a,address=b,status=ok,address=10.0.0.1:6379,slaves=2,sentinels=3,later=10.0.0.1",
		"master2:name=six,status=ok,address=fd00::1:6379,slaves=0,sentinels=1",
	)))
	require.Equal(t, info("# Sentinel", "sentinel_masters:0"), example(t).Reply("info", info("# Sentinel", "sentinel_masters:0")))
	require.Equal(t, info("# Server"), example(t).Reply("info", info("# Server", "tcp_port:26379")))
}

// Rule: K-2.29.
func TestEvents(t *testing.T) {
	for event, want := range map[string]string{
		"+switch-master mm 10.0.0.1 6379 10.0.0.2 6379":  "mm db.example.com 7001 db.example.com 7002",
		"+switch-master a b 10.0.0.9 6379 10.0.0.2 6379": "a b ? 0 db.example.com 7002",
		"+switch-master mm 10.0.0.1 6379 10.0.0.9 6379":  "",
		"+switch-master 10.0.0.1 6379 10.0.0.2 6379":     "",

		"+sdown master mm 10.0.0.1 6379":                "master mm db.example.com 7001",
		"+odown master a @ b 10.0.0.1 6379 #quorum 2/2": "master a @ b db.example.com 7001 #quorum 2/2",
		"+monitor master mm fd00::1 6379 quorum 2":      "master mm 2001:db8::1 7003 quorum 2",
		"+reboot master mm 10.0.0.9 6379":               "",
		"+sdown master 10.0.0.1 6379":                   "",
		"+odown master":                                 "",

		"+slave slave [fd00::1]:6379 fd00::1 6379 @ a b 10.0.0.1 6379":  "slave [2001:db8::1]:7003 2001:db8::1 7003 @ a b db.example.com 7001",
		"-sdown slave 10.0.0.2:6379 10.0.0.2 6379 @ mm 10.0.0.9 6379":   "slave db.example.com:7002 db.example.com 7002 @ mm ? 0",
		"+slave slave 10.0.0.9:6379 10.0.0.9 6379 @ mm 10.0.0.1 6379":   "",
		"+slave slave 10.0.0.2:6379 10.0.0.2 6379 x @ mm 10.0.0.1 6379": "",
		"+slave slave 10.0.0.2:6379 10.0.0.2 6379 @ 10.0.0.1 6379":      "",

		"-role-change slave redis-4:1 redis-4 1 @ mm 10.0.0.1 6379 new reported role is master": "slave four.example.com:1 four.example.com 1 @ mm db.example.com 7001 new reported role is master",

		"+sentinel sentinel abc 10.0.0.2 26379 @ mm 10.0.0.1 6379":         "sentinel abc db.example.com 27002 @ mm db.example.com 7001",
		"+sdown sentinel 10.0.0.2:26379 10.0.0.2 26379 @ mm 10.0.0.1 6379": "sentinel db.example.com:27002 db.example.com 27002 @ mm db.example.com 7001",
		"+sentinel sentinel abc redis-4 26379 @ mm 10.0.0.1 6379":          "",

		"+set master mm 10.0.0.1 6379 notification-script /10.0.0.1":                 "",
		"+sentinel-address-switch master mm 10.0.0.1 6379 ip 10.0.0.2 port 1 for id": "",
		"+later master mm 10.0.0.1 6379":                                             "",
	} {
		channel, payload, _ := strings.Cut(event, " ")
		got, ok := example(t).Event(channel, payload)
		require.Equal(t, want, got, event)
		require.Equal(t, want != "", ok, event)
	}
}

// A new command outside @admin fails this test, so that its author checks its replies for addresses.
//
// Rule: K-2.29.
func TestAccess(t *testing.T) {
	var unchanged []string
	for _, cmd := range command.NewTable().All() {
		if AccessTo(cmd) == Unchanged {
			unchanged = append(unchanged, cmd.FullName)
		}
	}
	require.ElementsMatch(t, strings.Fields(`auth hello ping role subscribe psubscribe unsubscribe punsubscribe sentinel|help
		acl acl|cat acl|genpass acl|help acl|whoami
		client client|caching client|getname client|getredir client|help client|id client|no-evict client|reply
		client|setinfo client|setname client|tracking client|trackinginfo
		command command|count command|docs command|getkeys command|getkeysandflags command|help command|info command|list`), unchanged)
	require.Equal(t, Translated, AccessTo(command.NewTable().Must("sentinel|slaves")))
	require.Equal(t, resp.Err(RefusedText("client|list")), example(t).Reply("client|list", resp.Str("laddr=10.0.0.1:26380")))
	require.Equal(t, resp.Str("id=3 addr=?:0 laddr=?:0 fd=8 name=addr=x\n"),
		example(t).Reply("client|info", resp.Str("id=3 addr=10.0.0.254:4000 laddr=[fd00::1]:26380 fd=8 name=addr=x\n")))
}

// Rule: K-2.29.
func TestSharedReplicaAddress(t *testing.T) {
	m := example(t)
	require.Error(t, m.SetReplicas("read.example.com"), "no port")
	require.ErrorContains(t, m.SetReplicas("0.0.0.0:6380"), "clients cannot connect")
	require.NoError(t, m.SetReplicas("read.example.com:6380"))

	down := pairs("ip 10.0.0.2 port 6379 flags s_down,slave master-link-status err")
	working := pairs("ip 10.0.0.9 port 6379 flags slave master-link-status ok")
	require.Equal(t, resp.List(pairs("ip read.example.com port 6380 flags slave master-link-status ok")), m.Reply("sentinel|replicas", resp.List(down, working)))
	require.Equal(t, resp.List(pairs("ip read.example.com port 6380 flags s_down,slave master-link-status err")), m.Reply("sentinel|slaves", resp.List(down)))
	require.Empty(t, m.Reply("sentinel|replicas", resp.List()).Elems)

	_, isSent := m.Event("+sdown", "slave 10.0.0.2:6379 10.0.0.2 6379 @ mm 10.0.0.1 6379")
	require.False(t, isSent)
	event, _ := m.Event("+switch-master", "mm 10.0.0.1 6379 10.0.0.2 6379")
	require.Equal(t, "mm db.example.com 7001 db.example.com 7002", event)
}
