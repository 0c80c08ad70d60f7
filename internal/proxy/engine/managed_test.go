package engine_test

import (
	"strings"
	"testing"

	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/proxy/managed"
)

func managedByApply(o *engine.Options) { o.ManagedBy = managed.Apply }

var configChanges = []string{
	"ACL SETUSER u on", "acl DelUser u", "ACL SETROLE r +get", "ACL DELROLE r", "ACL LOAD", "ACL SAVE", "config rewrite", "MODULE LOAD m.so", "MODULE LOADEX m.so", "MODULE UNLOAD m",
}

// Rule: P-120.
func TestManagedConfigurationIsNotChanged(t *testing.T) {
	const where = "run 'gosentinel apply'"
	h, s := start(t, master, managedByApply)
	c := h.connect().send(configChanges...)
	for range configChanges {
		c.expectContains(where)
	}

	c.send("MULTI", "CONFIG SET hz 11", "EXEC").expect(ok)
	c.expectContains(where)
	c.expectContains("EXECABORT")

	c.send("ACL SETUSER u on >" + strings.Repeat("p", 2<<20)).expectContains(where)
	c.send("CONFIG SET hz 11 port").expectContains("wrong number of arguments")
	c.roundTrip(s, "CONFIG RESETSTAT")
}

// Rule: P-120.
func TestConfigSetThatChangesNothing(t *testing.T) {
	const query = "CONFIG GET notify-keyspace-events"
	h, s := start(t, master, managedByApply)
	c := h.connect().send("CONFIG SET Notify-Keyspace-Events Egx")
	s.expect(query).reply(array(bulk("notify-keyspace-events"), bulk("gxE")))
	c.expect(ok)

	c.send("CONFIG SET notify-keyspace-events Egx")
	s.expect(query).reply(array(bulk("notify-keyspace-events"), bulk("")))
	c.expectContains("to set 'notify-keyspace-events Egx'")

	c.send("CONFIG SET notify-keyspace-events Egx")
	s.expect(query).reply("-NOPERM no\r\n")
	c.expect("-NOPERM no\r\n")
}

// Rule: P-120.
func TestOperatorsConfigurationCanBeChanged(t *testing.T) {
	h, s := start(t, master)
	c := h.connect()
	for _, command := range []string{"CONFIG SET hz 11", "ACL DELUSER u", "MODULE LOAD m.so"} {
		c.roundTrip(s, command)
	}
}
