package external

import (
	"strings"

	"gosentinel/internal/wire/reply"
)

// Event translates a published message, or returns false if external clients must not receive it.
// An event about an unmapped instance is withheld, because clients connect to what an event names.
//
// Rule: K-2.29.
func (m Map) Event(channel, payload string) (string, bool) {
	words := strings.Split(payload, " ")
	var ok bool
	switch channel {
	case "+switch-master":
		ok = m.translateSwitch(words)
	case "+sdown", "-sdown", "-odown", "+reboot", "+slave", "+sentinel", "-monitor", "+reset-master",
		"+convert-to-slave", "+fix-slave-config", "+config-update-from", "+try-failover", "+elected-leader",
		"+failover-state-select-slave", "+selected-slave", "+failover-state-send-slaveof-noone",
		"+failover-state-wait-promotion", "+promoted-slave", "+failover-state-reconf-slaves",
		"+slave-reconf-sent", "+slave-reconf-inprog", "+slave-reconf-done", "-slave-reconf-sent-timeout",
		"+slave-reconf-sent-be", "+failover-end-for-timeout", "+failover-end",
		"-failover-abort-not-elected", "-failover-abort-no-good-slave", "-failover-abort-slave-timeout":
		ok = m.translateInstance(words, 0)
	case "+odown", "+monitor":
		ok = m.translateInstance(words, len(strings.Fields("quorum <n>")))
	case "+role-change", "-role-change":
		ok = m.translateInstance(words, len(strings.Fields("new reported role is <role>")))
	}
	if !ok {
		return "", false
	}
	return strings.Join(words, " "), true
}

// translateSwitch rewrites <master> <old host> <old port> <new host> <new port> in place. Clients
// do not connect to the old address, so that may be unmapped.
func (m Map) translateSwitch(words []string) bool {
	n := len(words)
	if n < 5 {
		return false
	}
	translate(words[n-4:], m.Server)
	return translate(words[n-2:], m.Server)
}

// translateInstance rewrites the description of an instance (B-903) in place, and leaves the last
// suffixWords alone. A master's name can contain spaces, so its address is counted from the end.
func (m Map) translateInstance(words []string, suffixWords int) bool {
	n := len(words) - suffixWords
	if n < 4 {
		return false
	}
	masterIsMapped := translate(words[n-2:], m.Server)
	if words[0] == "master" { // master <name> <host> <port>
		return masterIsMapped
	}
	// <kind> <name> <host> <port> @ <master> <host> <port>
	if n < 8 || words[4] != "@" {
		return false
	}
	if words[0] == "slave" && m[AllReplicas] != "" {
		return false // one replica's event says nothing about the shared address
	}
	find := m.Server
	if words[0] == "sentinel" {
		find = m.sentinel
	}
	ok := translate(words[2:], find)
	// The name is an address, or the run ID of a Sentinel.
	if strings.Contains(words[1], ":") {
		words[1] = reply.Join(words[2], words[3])
	}
	return ok
}

// translate replaces the host and port at the start of words, and reports whether they are mapped.
func translate(words []string, find lookup) (ok bool) {
	words[0], words[1], ok = find(words[0], words[1])
	return ok
}
