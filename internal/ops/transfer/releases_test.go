package transfer

import (
	"crypto/sha256"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/redcon"

	"gosentinel/internal/survey"
)

// eachRecorded runs test on the paths that match a pattern in each release's directory.
func eachRecorded(t *testing.T, pattern string, test func(t *testing.T, path string)) {
	const releases = "../../../testdata/releases/"
	paths, err := filepath.Glob(releases + "*/" + pattern)
	require.NoError(t, err)
	require.NotEmpty(t, paths)
	for _, path := range paths {
		t.Run(strings.TrimPrefix(path, releases), func(t *testing.T) { test(t, path) })
	}
}

func readRecorded(t *testing.T, path string) string {
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(content)
}

// Rule: M-88.
func TestBackupSetsOfReleasesOpen(t *testing.T) {
	eachRecorded(t, "sets/*", func(t *testing.T, dir string) {
		m, err := readSet(dir)
		require.NoError(t, err)
		require.Equal(t, "orders", m.Cluster)
		require.Equal(t, filepath.Base(dir), setName(m.Cluster, m.TakenAt), "--keep must recognize the name")
		var shards []string
		for _, s := range m.Shards {
			shards = append(shards, fmt.Sprint(s.Server, s.Slots, s.Keys))
			content := readRecorded(t, filepath.Join(dir, s.File))
			require.EqualValues(t, len(content), s.Bytes)
			require.Equal(t, fmt.Sprintf("%x", sha256.Sum256([]byte(content))), s.SHA256)
		}
		require.Equal(t, []string{"127.0.0.1:7001[[0 8191]] 2", "127.0.0.1:7002[[8192 16383]] 1"}, shards)
	})
}

// Rule: M-88.
func TestPartialBackupSetsOfReleasesOpen(t *testing.T) {
	eachRecorded(t, "partial-sets/*", func(t *testing.T, dir string) {
		g := &Group{Options: Options{Notice: func(string) {}}}
		_, err := g.expandSets([]*Input{{Path: dir}}, true)
		require.ErrorContains(t, err, "lacks the slots 8192-16383")

		inputs, err := g.expandSets([]*Input{{Path: dir, Partial: true}}, true)
		require.NoError(t, err)
		require.Len(t, inputs, 1)
		require.Equal(t, "[[0 8191]] 2", fmt.Sprint(inputs[0].shard.Slots, inputs[0].shard.Keys))
		require.Equal(t, fmt.Sprintf("%x", sha256.Sum256([]byte(readRecorded(t, inputs[0].Path)))), inputs[0].digest)
	})
}

// A restore continues only if it computes the marker that the interrupted one has left.
//
// Rule: M-89.
func TestRestoreMarkersOfReleasesMatchTheirSet(t *testing.T) {
	eachRecorded(t, "sets/*", func(t *testing.T, dir string) {
		g := &Group{Options: Options{Notice: func(string) {}}}
		inputs, err := g.expandSets([]*Input{{Path: dir}}, true)
		require.NoError(t, err)
		var fill clusterFill
		for _, in := range inputs {
			fill.digests = append(fill.digests, in.digest)
		}
		require.Equal(t, readRecorded(t, filepath.Join(dir, "../../restore-marker")), fillMarker+" "+fill.markerValue()+"\n")
	})
}

// Rule: M-44.
func TestImportStatesOfReleasesOpen(t *testing.T) {
	eachRecorded(t, "import.acl", func(t *testing.T, path string) {
		line := readRecorded(t, path)
		require.True(t, strings.HasPrefix(line, "user "+markUser+" "), line)
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		defer ln.Close()
		go redcon.Serve(ln, func(c redcon.Conn, command redcon.Command) {
			switch strings.ToUpper(string(command.Args[0])) {
			case "ACL":
				c.WriteAny([]string{"keys", regexp.MustCompile(`~\S+`).FindString(line)})
			case "HELLO":
				c.WriteError("ERR unknown command 'HELLO'")
			default:
				c.WriteString("OK")
			}
		}, nil, nil)
		master := newServer(ln.Addr().String(), survey.Options{Password: "fixture-password"})
		defer master.client.Close()

		all, err := (&Group{servers: []*server{master}}).readMarks(t.Context())
		require.NoError(t, err)
		m := all[master]
		require.Contains(t, m.Own, setting{"masterauth", "replication-password"}, "the login's password decrypts it")
		require.Contains(t, m.Source, setting{"min-replicas-to-write", "0"})
		require.Len(t, m.Origin.RunID, 40)
		require.Len(t, m.Origin.ReplID, 40)
		require.True(t, m.Complete)
		require.Equal(t, m.Origin.ReplID, m.ReplID)
	})
}

// A restore fills only the shard that an earlier release has recreated, and then removes its marker.
//
// Rule: M-105.
func TestLostShardMarkersOfReleasesOpen(t *testing.T) {
	eachRecorded(t, "lost-shard.lua", func(t *testing.T, path string) {
		l := newLab(t)
		l.startCluster()
		l.servers[0].do("FUNCTION", "LOAD", readRecorded(t, path))
		l.servers[0].do("SET", "{b}new", "1")
		input := l.aof("MSET a 1 b 1").Path
		require.EqualValues(t, 1, l.restores(input, matching("")).Keys)
		l.refuses("not empty", matching(""), Input{Path: input})
	})
}
