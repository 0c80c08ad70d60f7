package transfer

import (
	"context"
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

type importStep = func(*Importer, context.Context) error

var start, finish, abort importStep = (*Importer).Start, (*Importer).Finish, (*Importer).Abort

func (l *lab) imports(source Source, step importStep) Import {
	l.t.Helper()
	result, err := l.open().Import(l.t.Context(), source, step)
	require.NoError(l.t, err)
	return result
}

func (l *lab) refusesImport(reason string, source Source, step importStep) {
	l.t.Helper()
	_, err := l.open().Import(l.t.Context(), source, step)
	require.ErrorContains(l.t, err, reason)
}

// Rule: M-43.
func TestImportChecksBeforeItReplaces(t *testing.T) {
	l := newGroup(t, 0)
	l.master().do("SET", "own", "1")
	old := l.start("old", "databases 32")
	source := Source{Address: old.Addr()}
	l.refusesImport("no import is in progress", source, finish)
	l.refusesImport("no import is in progress", source, abort)
	l.refusesImport("add --replace", source, start)
	source.Replace = true
	l.refusesImport("is a server of m", Source{Address: l.master().Addr()}, start)
	for reason, change := range map[string][2]string{
		"is a replica":        {"REPLICAOF 127.0.0.1 1", "REPLICAOF NO ONE"},
		"without CONFIG":      {"ACL SETUSER default -config", "ACL SETUSER default +config"},
		"forbids replication": {"ACL SETUSER default -psync", "ACL SETUSER default +psync"},
		"needs 21 databases":  {"EVAL redis.call('SELECT',20)redis.call('SET','k',1) 0", "FLUSHALL"},
	} {
		old.do(strings.Fields(change[0])...)
		l.refusesImport(reason, source, start)
		old.do(strings.Fields(change[1])...)
	}
	require.Equal(t, []string{"own"}, l.master().keys())
	require.Empty(t, l.takeCalls())
}

// Rule: M-43, M-44.
func TestImportEndsWithEveryWriteOrWithAWritableSource(t *testing.T) {
	l := newGroup(t, 0, "masterauth own-secret")
	old := l.start("old", "maxmemory 1gb")
	standby := l.start("standby", fmt.Sprint("replicaof 127.0.0.1 ", old.Port))
	l.until(func() bool { return standby.info()["master_link_status"] == "up" })
	old.do("SET", "a", "1")
	source := Source{Address: old.Addr()}
	require.Equal(t, Following, l.imports(source, start).State)
	require.Contains(t, l.output(), "Not copied: maxmemory is")
	l.refuses("an import is in progress", matching(""), l.aof("SET b 1"))
	require.NotContains(t, fmt.Sprint(l.master().do("CONFIG", "GET", "masterauth")), "own-secret")

	// The command stops after the source has been fenced, and before the promotion.
	l.at("Stopping writes", func() { l.script("MASTER", map[string]string{"port": "1"}) })
	l.refusesImport("The import is incomplete", source, finish)
	l.script("MASTER", l.master().entry())
	l.refusesImport("add --finish", source, start)
	require.Equal(t, Aborted, l.imports(source, abort).State)
	old.do("SET", "b", "1")

	source.Replace = true
	l.imports(source, start)
	old.do("SET", "c", "1")
	result := l.imports(source, finish)
	require.Equal(t, []string{old.Addr(), standby.Addr()}, result.Fenced)
	require.ElementsMatch(t, []string{"a", "b", "c"}, l.master().keys())
	require.Equal(t, "own-secret", l.master().do("CONFIG", "GET", "masterauth").Elems[1].Str)
	_, err := old.Do("SET", "d", "1")
	require.ErrorContains(t, err, "NOREPLICAS")
	for _, command := range result.Undo {
		old.do(strings.Fields(command)...)
	}
	old.do("SET", "d", "1")
}

// Rule: M-43.
func TestImportDoesNotFinishWithOtherData(t *testing.T) {
	l := newGroup(t, 0)
	old := l.start("old", "databases 32")
	source := Source{Address: old.Addr(), LeaveWritable: true}
	l.imports(source, start)
	l.master().do("REPLICAOF", "127.0.0.1", "1")
	l.refusesImport("is not following", source, finish)
	l.imports(source, start)

	old.do("EVAL", "redis.call('SELECT', 20) redis.call('SET', 'k', 1) redis.call('DEL', 'k')", "0")
	l.until(func() bool { return l.master().info().Number("unexpected_error_replies") > 0 })
	l.refusesImport("the copy is wrong", source, finish)
	old.do("DEBUG", "CHANGE-REPL-ID")
	l.refusesImport("another history", source, finish)
}

// Rule: M-43.
func TestImportKeepsItsCopyWhenTheSourceRestartsEmpty(t *testing.T) {
	l := newGroup(t, 0)
	old := l.start("old", `save ""`, "repl-diskless-sync-delay 0")
	old.do("SET", "a", "1")
	source := Source{Address: old.Addr()}
	l.imports(source, start)
	old.Kill()
	require.NoError(t, old.Up())
	l.until(func() bool {
		return len(old.do("ACL", "LOG").Elems) > 0 || l.master().info()["master_replid"] == old.info()["master_replid"]
	})
	require.Equal(t, []string{"a"}, l.master().keys())
	l.refusesImport("the source has restarted", source, finish)
	l.refusesImport("the source has restarted", source, start)
	l.imports(source, abort)
	require.Equal(t, []string{"a"}, l.master().keys())

	source.Replace = true
	old.do("SET", "b", "1")
	l.imports(source, start)
	l.imports(source, finish)
	require.Equal(t, []string{"b"}, l.master().keys())
	require.Len(t, old.do("ACL", "USERS").Elems, 1, "the import's user remains")
}

// Rule: M-43.
func TestImportDoesNotOpenAFullGroup(t *testing.T) {
	l := newGroup(t, 0, "maxmemory 8mb")
	old := l.start("old", "repl-diskless-sync-delay 0")
	source := Source{Address: old.Addr()}
	l.imports(source, start)
	old.do("SETRANGE", "large", "10000000", "x")
	l.until(func() bool { return len(l.master().keys()) == 1 })
	l.refusesImport("would reject writes", source, finish)
	old.do("SET", "large", "x")
	l.until(func() bool { return l.master().do("STRLEN", "large").Int == 1 })
	require.Equal(t, Finished, l.imports(source, finish).State)
}

// Rule: M-43.
func TestImportCountsOnlyExpiringKeysAsEvictable(t *testing.T) {
	l := newGroup(t, 0, "maxmemory 8mb", "maxmemory-policy volatile-lru")
	old := l.start("old", "repl-diskless-sync-delay 0")
	source := Source{Address: old.Addr()}
	l.imports(source, start)
	old.do("SET", "small", "x", "EX", "9000")
	old.do("SETRANGE", "large", "10000000", "x")
	l.until(func() bool { return len(l.master().keys()) == 2 })
	l.refusesImport("would reject writes", source, finish)
	old.do("EXPIRE", "large", "9000")
	l.until(func() bool { return l.master().do("TTL", "large").Int > 0 })
	require.Equal(t, Finished, l.imports(source, finish).State)
}

// Rule: M-43.
func TestImportFromASourceThatRefusesNewUsers(t *testing.T) {
	l := newGroup(t, 0)
	old := l.start("old", "user default on nopass ~* &* +@all -acl", "repl-diskless-sync-delay 0")
	old.do("SET", "a", "1")
	source := Source{Address: old.Addr()}
	l.imports(source, start)
	require.Contains(t, l.output(), "refuses ACL SETUSER")
	l.imports(source, finish)
	require.Equal(t, []string{"a"}, l.master().keys())
}

// Rule: M-43, M-44.
func TestImportKeepsAGroupThatHasBeenOpened(t *testing.T) {
	l := newGroup(t, 0)
	old := l.start("old")
	source := Source{Address: old.Addr()}
	l.imports(source, start)
	l.at("Stopping writes", func() { old.do("REPLICAOF", "127.0.0.1", "1") })
	l.refusesImport("the source has failed over", source, finish)
	old.do("REPLICAOF", "NO", "ONE")
	l.imports(source, start)

	// The command fails at its last step, when the group already accepts writes.
	l.at("Stopping writes", func() { l.master().do("ACL", "SETUSER", "default", "-acl|deluser") })
	l.refusesImport("The import is incomplete", source, finish)
	l.master().do("ACL", "SETUSER", "default", "+acl|deluser")
	l.master().do("SET", "accepted", "1")
	l.refusesImport("already been opened", source, abort)
	l.imports(source, finish)
	require.Equal(t, []string{"accepted"}, l.master().keys())

	l.master().do("ACL", "SETUSER", markUser, "~"+base64.RawURLEncoding.EncodeToString([]byte(`{"version":99}`)))
	l.refusesImport("this release cannot read", source, abort)
}
