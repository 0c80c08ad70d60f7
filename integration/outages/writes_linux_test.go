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
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/resp"
)

const (
	writesFile = "testdata/writes.txt"
	// earlyTTL must outlast a few round trips on a busy machine. Each checkpoint of the file waits for it once.
	earlyTTL = 2 * time.Second
)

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
	isWrite   map[string]bool // for each command and subcommand of the server
	ran       map[string]bool // the commands that have changed data
	otherPort int
}

func (w writer) learn(commands []resp.Value) {
	const nameAt, flagsAt, subcommandsAt = 0, 2, 9
	for _, c := range commands {
		name := strings.ToLower(c.Elems[nameAt].Str)
		w.isWrite[name] = slices.Contains(testbed.Texts(c.Elems[flagsAt]), "write") || slices.Contains(unflaggedWrites, name)
		w.learn(c.Elems[subcommandsAt].Elems)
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

func (w writer) runLine(number int, line string) {
	var commands [][]string
	for text := range strings.SplitSeq(line, " | ") {
		command, ok := resp.AppendWords(nil, text)
		require.True(w.t, ok, "%s:%d has unbalanced quotes", writesFile, number)
		if w.nameOf(command) == "" {
			w.t.Logf("%s:%d is skipped, because the server lacks %s", writesFile, number, command[0])
			return
		}
		commands = append(commands, command)
	}
	w.do("SELECT", "0")
	var last resp.Value
	for _, command := range commands {
		expand := strings.NewReplacer("$K", fmt.Sprint("line", number), "$SOON", fmt.Sprint(earlyTTL.Milliseconds()),
			"$REPLY", last.Str, "$LONG", strings.Repeat("x", 65), "$PORT", strconv.Itoa(w.otherPort))
		for k, word := range command {
			command[k] = expand.Replace(word)
		}
		last = w.run(command)
	}
}

func (w writer) run(command []string) resp.Value {
	name := w.nameOf(command)
	if !w.isWrite[name] {
		return w.do(command...)
	}
	before := w.changes()
	v := w.do(command...)
	if v.Str != "QUEUED" {
		assert.NotEqual(w.t, before, w.changes(), "%q changed no data", command)
		w.ran[name] = true
	}
	return v
}

// contents describes the functions and each key of each database.
func (s session) contents() map[string]string {
	all := map[string]string{}
	for _, library := range s.do("FUNCTION", "LIST", "WITHCODE").Elems {
		all["library "+library.Elems[1].Str] = describe(library)
	}
	const databases = 16
	for db := range databases {
		s.do("SELECT", strconv.Itoa(db))
		for _, key := range testbed.Texts(s.do("KEYS", "*")) {
			if value := s.value(key); value != "" {
				all[fmt.Sprintf("key %s in database %d", key, db)] = fmt.Sprint(value, " expires ", s.do("PEXPIRETIME", key).Int)
			}
		}
	}
	return all
}

// value describes a key, including what its digest omits. It is empty for a hash whose fields have all expired.
func (s session) value(key string) string {
	digest := describe(s.do("DEBUG", "DIGEST-VALUE", key))
	var members []string
	switch s.do("TYPE", key).Str {
	case "hash": // its digest includes expired fields until the server deletes them
		for pair := range slices.Chunk(testbed.Texts(s.do("HGETALL", key)), 2) {
			expiry, err := s.client.Do("HPEXPIRETIME", key, "FIELDS", "1", pair[0])
			if err != nil {
				require.ErrorContains(s.t, err, "unknown command")
			}
			members = append(members, fmt.Sprintf("%q%s", pair, describe(expiry)))
		}
	case "vectorset":
		members = append(members, digest)
		for _, element := range testbed.Texts(s.do("VRANDMEMBER", key, fmt.Sprint(s.do("VCARD", key).Int))) {
			members = append(members, element+describe(s.do("VEMB", key, element))+describe(s.do("VGETATTR", key, element)))
		}
	case "stream":
		stream := describe(s.do("XINFO", "STREAM", key, "FULL", "COUNT", "0"))
		if strings.Contains(s.do("INFO", "server").Str, "redis_version:7.0.") {
			stream = unreplicatedFields.ReplaceAllString(stream, "")
		}
		return digest + stream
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

// unreplicatedFields of a consumer group reach neither the append-only file nor a replica on Redis 7.0.
var unreplicatedFields = regexp.MustCompile(`entries-read \d* lag \d*`)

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
func compareRestored(master session, h *site.Host, reader *testbed.Redis, checkpoint string) {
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
	either := maps.Clone(want)
	maps.Copy(either, got)
	for _, name := range slices.Sorted(maps.Keys(either)) {
		if want[name] != got[name] {
			t.Errorf("%s %s: %s differs\nmaster:   %s\nrestored: %s", writesFile, checkpoint, name, want[name], got[name])
		}
	}
}

// Rule: M-83.
func TestEveryWriteCommandIsRestored(t *testing.T) {
	t.Parallel()
	table, err := os.ReadFile(writesFile)
	require.NoError(t, err)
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
		w := writer{session{t, client}, map[string]bool{}, map[string]bool{}, reader.Port}
		w.learn(w.do("COMMAND").Elems)

		for k, line := range strings.Split(string(table), "\n") {
			switch {
			case strings.HasPrefix(line, "["):
				compareRestored(w.session, h, reader, line)
			case line != "" && !strings.HasPrefix(line, "#"):
				w.runLine(k+1, line)
			}
		}
		for _, name := range slices.Sorted(maps.Keys(w.isWrite)) {
			if w.isWrite[name] && !w.ran[name] && writesNotRun[name] == "" {
				t.Errorf("the write command %s has not run: add it to %s, or to writesNotRun with a reason", name, writesFile)
			}
		}
	})
}
