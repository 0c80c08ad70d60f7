package outages

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/internal/rules/divergence"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
)

// earlyTTL must outlast a few round trips on a busy machine. Each comparison waits for it once.
const earlyTTL = 2 * time.Second

// writesNotRun gives the reason for each write command that writesFile omits.
var writesNotRun = map[string]string{
	"cluster|flushslot": "it needs cluster mode, and only groups have a journal",
	"trimslots":         "it needs cluster mode, and only groups have a journal",
}

// unflaggedWrites can change data, although COMMAND does not flag them.
var unflaggedWrites = []string{"eval", "evalsha", "exec", "fcall", "pfcount"}

// session is a connection on which every error fails the test.
type session struct {
	t      *testing.T
	client *testbed.Client
}

func (s session) do(command ...string) resp.Value {
	s.t.Helper()
	v, err := s.client.Do(command...)
	require.NoError(s.t, err, "%q", command)
	return v
}

// writer runs the lines of writesFile.
type writer struct {
	session
	isWrite   map[string]bool            // for each command and subcommand of the server
	ran       map[string]map[string]bool // the commands that have changed data, with their arguments in upper case
	otherPort int
}

func newWriter(s session, otherPort int) writer {
	w := writer{s, map[string]bool{}, map[string]map[string]bool{}, otherPort}
	w.learn(w.do("COMMAND").Elems)
	return w
}

func (w writer) learn(commands []resp.Value) {
	const nameAt, flagsAt, subcommandsAt = 0, 2, 9
	for _, c := range commands {
		name := strings.ToLower(c.Elems[nameAt].Str)
		w.isWrite[name] = slices.Contains(testbed.Texts(c.Elems[flagsAt]), "write") || slices.Contains(unflaggedWrites, name)
		if len(c.Elems) > subcommandsAt { // Redis 6.2 lists none
			w.learn(c.Elems[subcommandsAt].Elems)
		}
	}
}

// nameOf returns a command's name as COMMAND lists it, or "" if the server lacks it.
func (w writer) nameOf(command []string) string {
	for n := min(2, len(command)); n > 0; n-- {
		name := strings.ToLower(strings.Join(command[:n], "|"))
		if _, known := w.isWrite[name]; known {
			return name
		}
	}
	return ""
}

func (w writer) changes() int64 {
	return reply.InfoFields(w.do("INFO", "persistence").Str).Number("rdb_changes_since_last_save")
}

func (w writer) lacksCommand(line writesLine) bool {
	return slices.ContainsFunc(line.commands, func(command []string) bool { return command[0] != "&" && w.nameOf(command) == "" })
}

// runLine requires that each write command succeeds and changes data.
func (w writer) runLine(key string, line writesLine) {
	if w.lacksCommand(line) {
		w.t.Logf("%s:%d is skipped, because the server lacks one of its commands", writesFile, line.number)
		return
	}
	w.do("SELECT", "0")
	var last resp.Value
	for _, command := range line.commands {
		v, isIdle, err := w.try(w.fillIn(command, key, last))
		require.NoError(w.t, err, "%q", command)
		assert.False(w.t, isIdle, "%q changed no data", command)
		last = lastBulk(last, v)
	}
}

// try runs a command. isIdle reports a write command that has changed no data.
func (w writer) try(command []string) (v resp.Value, isIdle bool, err error) {
	name := w.nameOf(command)
	if !w.isWrite[name] {
		v, err = w.client.Do(command...)
		return v, false, err
	}
	before := w.changes()
	v, err = w.client.Do(command...)
	if err != nil || v.Str == "QUEUED" {
		return v, false, err
	}
	if w.changes() == before {
		return v, true, nil
	}
	if w.ran[name] == nil {
		w.ran[name] = map[string]bool{}
	}
	for _, word := range command {
		w.ran[name][strings.ToUpper(word)] = true
	}
	return v, false, nil
}

func (w writer) requireEveryCommand() {
	for _, name := range slices.Sorted(maps.Keys(w.isWrite)) {
		if w.isWrite[name] && w.ran[name] == nil && writesNotRun[name] == "" {
			w.t.Errorf("the write command %s has not run: add it to %s, or to writesNotRun with a reason", name, writesFile)
		}
	}
}

// doIfKnown is do for a command that older servers lack. Their reply is the zero value.
func (s session) doIfKnown(command ...string) (v resp.Value, isKnown bool) {
	v, err := s.client.Do(command...)
	if err != nil {
		require.ErrorContains(s.t, err, "unknown command")
		return resp.Value{}, false
	}
	return v, true
}

// expiry returns when a key expires, in Unix milliseconds, or -1.
func (s session) expiry(key string) int64 {
	at, isKnown := s.doIfKnown("PEXPIRETIME", key)
	if isKnown {
		return at.Int
	}
	// On Redis 6.2, the sum of the time and the TTL is exact if both are read in the same millisecond.
	return s.do("EVAL", `
		local function now() local t = redis.call('TIME') return t[1] * 1000 + math.floor(t[2] / 1000) end
		while true do
			local before, ttl = now(), redis.call('PTTL', KEYS[1])
			if ttl < 0 then return ttl end
			if now() == before then return before + ttl end
		end`, "1", key).Int
}

// contents describes the functions and each key of each database.
func (s session) contents() map[string]string {
	all := map[string]string{}
	libraries, _ := s.doIfKnown("FUNCTION", "LIST", "WITHCODE")
	for _, library := range libraries.Elems {
		all["library "+library.Elems[1].Str] = describe(library)
	}
	const databases = 16
	for db := range databases {
		s.do("SELECT", strconv.Itoa(db))
		for _, key := range testbed.Texts(s.do("KEYS", "*")) {
			if value := s.value(key); value != "" {
				all[fmt.Sprintf("key %s in database %d", key, db)] = fmt.Sprint(value, s.blessings(key), " expires ", s.expiry(key))
			}
		}
	}
	return all
}

// blessings describes a key's protection from eviction, which its digest may omit.
func (s session) blessings(key string) string {
	flags, _ := s.doIfKnown("BLESS", "GET", key)
	return strings.Join(testbed.Texts(flags), ",")
}

// value describes a key, including what its digest omits. It is empty for a hash whose fields have all expired.
func (s session) value(key string) string {
	digest := describe(s.do("DEBUG", "DIGEST-VALUE", key))
	var members []string
	switch s.do("TYPE", key).Str {
	case "none": // the server has deleted it since KEYS, with its last expired field
		return ""
	case "hash": // its digest includes expired fields until the server deletes them
		for pair := range slices.Chunk(testbed.Texts(s.do("HGETALL", key)), 2) {
			expiry, _ := s.doIfKnown("HPEXPIRETIME", key, "FIELDS", "1", pair[0])
			members = append(members, fmt.Sprintf("%q%s", pair, describe(expiry)))
		}
	case "set": // the same holds for expired members
		for _, member := range testbed.Texts(s.do("SMEMBERS", key)) {
			expiry, _ := s.doIfKnown("SPEXPIRETIME", key, "MEMBERS", "1", member)
			members = append(members, fmt.Sprintf("%q%s", member, describe(expiry)))
		}
	case "vectorset":
		members = append(members, digest)
		for _, element := range testbed.Texts(s.do("VRANDMEMBER", key, fmt.Sprint(s.do("VCARD", key).Int))) {
			members = append(members, element+describe(s.do("VEMB", key, element))+describe(s.do("VGETATTR", key, element)))
		}
	case "stream":
		return digest + describe(s.do("XINFO", "STREAM", key, "FULL", "COUNT", "0"))
	case "array":
		return digest + " next " + describe(s.do("ARNEXT", key))
	default:
		return digest
	}
	slices.Sort(members)
	return strings.Join(members, " ")
}

// localFields of XINFO STREAM describe one process: its memory layout, and when it last saw a consumer.
var localFields = []string{"radix-tree-keys", "radix-tree-nodes", "seen-time", "active-time"}

// widespread has, for the bugs that would show in many lines, the part of a key's description that each affects.
var widespread = map[string]*regexp.Regexp{
	"group-lag":    regexp.MustCompile(`entries-read \d* lag \d*`),
	"relative-ttl": regexp.MustCompile(`expires [12]\d+$`), // the absolute times in writesFile are later
}

// maskWidespread removes what such a bug affects, except for the bugs that a line examines.
func maskWidespread(text string, version replication.Version, examined []divergence.Bug) string {
	for _, bug := range divergence.Bugs {
		isExamined := slices.ContainsFunc(examined, func(b divergence.Bug) bool { return b.ID == bug.ID })
		if widespread[bug.ID] != nil && bug.Affects(version, divergence.LateReplica) && !isExamined {
			text = widespread[bug.ID].ReplaceAllString(text, bug.ID)
		}
	}
	return text
}

func versionOf(server testbed.Programs) replication.Version {
	return replication.Version{Valkey: server.Release.Is("valkey"), Major: server.Release.Major, Minor: server.Release.Minor}
}

// namesIn returns the names that either of two contents has.
func namesIn(want, got map[string]string) []string {
	either := maps.Clone(want)
	maps.Copy(either, got)
	return slices.Sorted(maps.Keys(either))
}

// describe formats a reply without the values of localFields.
func describe(v resp.Value) string {
	if v.Kind == resp.Integer {
		return fmt.Sprint(v.Int)
	}
	if v.Kind != resp.Array {
		return v.Str
	}
	var parts []string
	for k, e := range v.Elems {
		if k == 0 || !slices.Contains(localFields, v.Elems[k-1].Str) {
			parts = append(parts, describe(e))
		}
	}
	return fmt.Sprint(parts)
}

// compareRestored saves the current second after its early TTLs have passed, and compares the file with the master.
func compareRestored(master session, h *site.Host, reader *testbed.Redis, version replication.Version, checkpoint string) {
	t := master.t
	h.AwaitInfo("aof_rewrite_in_progress", "0")
	// The supervisor needs a few samples to notice a new base file, so the saved second is the next one.
	at := time.Now().Add(time.Second).Format(time.RFC3339)
	time.Sleep(earlyTTL)
	file := filepath.Join(filepath.Dir(reader.Conf), "dump.rdb")
	out, err := h.Command("backup", site.Name, file+".new", "--at", at).CombinedOutput()
	if !assert.NoError(t, err, "%s: %s", checkpoint, out) {
		return
	}
	require.NoError(t, os.Rename(file+".new", file))
	client, err := reader.Dial()
	require.NoError(t, err)
	defer client.Close()
	restored := session{t, client}
	restored.do("DEBUG", "RELOAD", "NOSAVE")
	want, got := master.contents(), restored.contents()
	require.NotEmpty(t, want)
	mask := func(text string) string { return maskWidespread(text, version, nil) }
	for _, name := range namesIn(want, got) {
		if mask(want[name]) != mask(got[name]) {
			t.Errorf("%s %s: %s differs\nmaster:   %s\nrestored: %s", writesFile, checkpoint, name, want[name], got[name])
		}
	}
}

// Rule: M-83.
func TestEveryWriteCommandIsRestored(t *testing.T) {
	t.Parallel()
	lines := slices.DeleteFunc(readWrites(t), func(line writesLine) bool { return line.checkpoint == "" })
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		if server.Release.Before(7, 0) {
			return // it writes no timestamps
		}
		bed, debug := fixture.BedOf(t, server), []string{"enable-debug-command yes"}
		h := site.Start(t, bed, site.Options{IPs: []string{"127.0.0.1"}, NoTLS: true, ServerLines: debug}).Hosts[0]
		reader, err := bed.Redis("reader", testbed.RedisOptions{Lines: debug})
		require.NoError(t, err)
		client, err := h.Dial(h.ServerAddr, "admin", site.Patience)
		require.NoError(t, err)
		defer client.Close()
		w := newWriter(session{t, client}, reader.Port)
		for k, line := range lines {
			w.runLine(fmt.Sprintf("line%d_%d", line.number, k), line)
			if k == len(lines)-1 || lines[k+1].checkpoint != line.checkpoint {
				compareRestored(w.session, h, reader, versionOf(server), line.checkpoint)
			}
		}
		w.requireEveryCommand()
	})
}
