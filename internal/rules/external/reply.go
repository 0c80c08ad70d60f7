package external

import (
	"slices"
	"strconv"
	"strings"

	"gosentinel/internal/wire/command"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/resp"
)

// Access is how the external port treats a command.
type Access uint8

// The zero Access refuses the command.
const (
	Refused    Access = iota
	Unchanged         // its reply cannot contain an address
	Translated        // its reply must pass through Map.Reply
)

// AccessTo returns the treatment of a command. Besides discovery, the external port serves every
// command that affects only its own connection, because libraries send those when they connect.
//
// Rule: K-2.29.
func AccessTo(cmd *command.Command) Access {
	cmd = cmd.Canonical()
	if IsDiscovery(cmd) {
		return Translated
	}
	switch cmd.FullName {
	case "info", "client|info":
		return Translated
	case "role", "client|no-evict":
		return Unchanged // Redis puts these in @admin, but they change nothing outside the connection
	case "publish":
		return Refused // a hello can change the master
	}
	// Every other command that reads or changes shared state is in @admin.
	if cmd.Categories&command.CatAdmin != 0 {
		return Refused
	}
	return Unchanged
}

// IsDiscovery reports whether client libraries use the command to find servers or Sentinels.
func IsDiscovery(cmd *command.Command) bool {
	switch cmd.Canonical().FullName {
	case "sentinel|get-master-addr-by-name", "sentinel|master", "sentinel|masters", "sentinel|replicas", "sentinel|slaves", "sentinel|sentinels":
		return true
	}
	return false
}

// RefusedText is the error for a command that is Refused.
func RefusedText(name string) string {
	return "ERR '" + name + "' is not available on the external port, which serves only discovery; use the Sentinel's main port"
}

const unmappedText = "ERR the master has no external address; SENTINEL FINDINGS on the main port names the external-address line to add"

// Reply translates the main port's reply to a command that is Translated.
//
// Rule: K-2.29.
func (m Map) Reply(name string, v resp.Value) resp.Value {
	// The errors of these commands are fixed texts, such as that for an unknown master.
	if v.Kind == resp.Error || v.Kind == resp.NullArray {
		return v
	}
	switch name {
	case "info":
		return resp.Str(m.info(v.Str))
	case "client|info":
		return resp.Value{Kind: v.Kind, Str: hideEndpoints(v.Str)}
	case "sentinel|get-master-addr-by-name":
		return m.masterAddress(v)
	case "sentinel|master":
		row, ok := m.row(v, m.Server)
		if !ok {
			return resp.Err(unmappedText)
		}
		return row
	case "sentinel|replicas", "sentinel|slaves":
		return m.replicas(v)
	case "sentinel|masters":
		// An error for one unmapped master would hide the others from redis-py, which discovers with MASTERS.
		return m.rows(v, m.Server)
	case "sentinel|sentinels":
		return m.rows(v, m.sentinel)
	}
	return resp.Err(RefusedText(name))
}

// hideEndpoints removes both ends of the connection from CLIENT INFO. Behind NAT, the client's
// address is also an internal one: that of the gateway.
func hideEndpoints(line string) string {
	fields := strings.Split(line, " ")
	for i, field := range fields {
		name, _, _ := strings.Cut(field, "=")
		if name == "addr" || name == "laddr" {
			fields[i] = name + "=" + unknownHost + ":" + unknownPort
		}
	}
	return strings.Join(fields, " ")
}

func (m Map) masterAddress(v resp.Value) resp.Value {
	if len(v.Elems) != 2 {
		return resp.Err(unmappedText)
	}
	host, port, ok := m.Server(v.Elems[0].Str, v.Elems[1].Str)
	if !ok {
		return resp.Err(unmappedText)
	}
	return resp.List(resp.Str(host), resp.Str(port))
}

type lookup func(host, port string) (externalHost, externalPort string, ok bool)

func (m Map) rows(list resp.Value, find lookup) resp.Value {
	var rows []resp.Value
	for _, v := range list.Elems {
		row, ok := m.row(v, find)
		if ok {
			rows = append(rows, row)
		}
	}
	return resp.List(rows...)
}

// replicas lists a shared address once, with the state of a working replica if there is one.
// Clients would otherwise avoid that address while any replica is down.
func (m Map) replicas(list resp.Value) resp.Value {
	if m[AllReplicas] == "" || len(list.Elems) == 0 {
		return m.rows(list, m.Server)
	}
	working := slices.IndexFunc(list.Elems, func(v resp.Value) bool {
		fields := reply.FieldsOf(v.Unfold())
		return fields["flags"] == "slave" && fields["master-link-status"] == "ok"
	})
	return m.rows(resp.List(list.Elems[max(working, 0)]), m.allReplicas)
}

// row translates the description of one instance, or returns false if the instance is unmapped.
func (m Map) row(v resp.Value, find lookup) (resp.Value, bool) {
	v = v.Unfold()
	fields := reply.FieldsOf(v)
	host, port, ok := find(fields["ip"], fields["port"])
	if !ok {
		return resp.Value{}, false
	}
	translated := reply.Fields{"ip": host, "port": port}
	translated["master-host"], translated["master-port"], _ = m.Server(fields["master-host"], fields["master-port"])
	switch {
	case fields.Has("master"):
		translated["name"] = fields["name"] // the operator chose it, and clients search for it
	case fields.Has("sentinel") && fields["name"] == fields["runid"]:
		translated["name"] = fields["runid"]
	default:
		translated["name"] = reply.Join(host, port)
	}
	var pairs []resp.Value
	for i := 0; i+1 < len(v.Elems); i += 2 {
		name := v.Elems[i]
		text, isTranslated := translated[name.Str]
		switch {
		case isTranslated:
			pairs = append(pairs, name, resp.Str(text))
		case isPublicField(name.Str):
			pairs = append(pairs, name, v.Elems[i+1])
		}
	}
	return resp.Pairs(pairs...), true
}

// isPublicField lists the fields of Redis Sentinel that hold a number, an ID or a keyword.
func isPublicField(name string) bool {
	switch name {
	case "runid", "flags", "link-pending-commands", "link-refcount", "failover-state", "last-ping-sent", "last-ok-ping-reply",
		"last-ping-reply", "s-down-time", "o-down-time", "down-after-milliseconds", "info-refresh", "role-reported",
		"role-reported-time", "config-epoch", "num-slaves", "num-other-sentinels", "quorum", "failover-timeout", "parallel-syncs",
		"master-link-down-time", "master-link-status", "slave-priority", "slave-repl-offset", "replica-announced",
		"last-hello-message", "voted-leader", "voted-leader-epoch":
		return true
	}
	return false
}

// info keeps the lines by which clients recognize a Sentinel, and the mapped masters, which it renumbers.
func (m Map) info(text string) string {
	var lines, masters []string
	for line := range strings.SplitSeq(text, "\r\n") {
		name, value, _ := strings.Cut(line, ":")
		switch name {
		case "# Server", "redis_version", "redis_mode", "server_name", "server_mode", "valkey_version", "gosentinel_version",
			"run_id", "uptime_in_seconds", "sentinel_tilt":
			lines = append(lines, line)
		case "# Sentinel":
			if len(lines) > 0 {
				lines = append(lines, "")
			}
			lines = append(lines, line)
		default:
			value, ok := m.infoMaster(value)
			if ok && strings.HasPrefix(name, "master") {
				masters = append(masters, "master"+strconv.Itoa(len(masters))+":"+value)
			}
		}
	}
	header := slices.Index(lines, "# Sentinel")
	if header >= 0 {
		lines = slices.Insert(lines, header+1, "sentinel_masters:"+strconv.Itoa(len(masters)))
	}
	return strings.Join(slices.Concat(lines, masters, []string{""}), "\r\n")
}

// infoMaster translates name=…,status=…,address=host:port,slaves=…,sentinels=…. It searches from
// the end, because a master's name can contain the separators.
func (m Map) infoMaster(value string) (string, bool) {
	const key = ",address="
	head, rest := cutLast(value, key)
	address, counts, _ := strings.Cut(rest, ",")
	host, port, ok := m.Server(cutLast(address, ":"))
	if !ok {
		return "", false
	}
	out := head + key + host + ":" + port // INFO writes IPv6 addresses without brackets
	for field := range strings.SplitSeq(counts, ",") {
		if strings.HasPrefix(field, "slaves=") || strings.HasPrefix(field, "sentinels=") {
			out += "," + field
		}
	}
	return out, true
}

// cutLast splits s around the last separator. Both results are empty if there is none.
func cutLast(s, separator string) (before, after string) {
	at := strings.LastIndex(s, separator)
	if at < 0 {
		return "", ""
	}
	return s[:at], s[at+len(separator):]
}
