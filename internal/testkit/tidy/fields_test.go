package tidy

import (
	"go/token"
	"testing"

	"github.com/stretchr/testify/require"
)

const linkSource = `package sentinel

import (
	"time"

	"gosentinel/conf"
)

type link struct {
	n          int
	at         time.Duration
	byID       map[int]int
	options    conf.Options
	cmd        conn
	opinion
}

type conn struct{ up bool }

func (c *conn) close() { c.up = false }

type unrelated struct{ n int }
`

const detectSource = `package sentinel

import "gosentinel/conf"

type master struct {
	odown, unwritten bool
	options          conf.Options
	opinion          opinion
}

type opinion struct{ down bool }

func judge(m *master) { m.odown, m.opinion.down, m.options.Quorum = true, true, 1 }

func saved() *conf.Master { return new(conf.Master) }

func tune(m *master) { o := &m.options; o.ParallelSyncs = 1; o.ParallelSyncs++ }
`

// Rule: S2.9.
func TestFieldWriters(t *testing.T) {
	imports, err := coreImporter("../../..")
	require.NoError(t, err)
	const signature = "func f(l *link, m *master, u *unrelated) "
	for _, tc := range []struct {
		name, file, code string
		field, owner     string // of the finding; "" = there is none
	}{
		{"assignment", "peer.go", signature + "{ l.n = 1 }", "n", "link"},
		{"increment", "peer.go", signature + "{ l.n++ }", "n", "link"},
		{"element", "peer.go", signature + "{ l.byID[1] = 1 }", "byID", "link"},
		{"delete", "peer.go", signature + "{ delete(l.byID, 1) }", "byID", "link"},
		{"address of a duration", "peer.go", signature + "{ _ = &l.at }", "at", "link"},
		{"nested field through a pointer", "peer.go", signature + "{ c := &l.cmd; c.up = true }", "up", "link"},
		{"whole struct", "peer.go", signature + "{ m.opinion = opinion{} }", "down", "detect"},
		{"whole struct through a pointer", "peer.go", "func f(c *conn) { *c = conn{} }", "up", "link"},
		{"embedded struct of another subject", "link_ping.go", signature + "{ l.down = false }", "down", "detect"},
		{"part of an imported struct", "peer.go", signature + "{ m.options.Quorum = 1 }", "Quorum", "detect"},
		{"imported field through a pointer", "link_ping.go", signature + "{ o := &m.options; o.Quorum = 1 }", "Quorum", "detect"},
		{"imported field whose owner uses a pointer", "auth.go", signature + "{ m.options.ParallelSyncs = 1 }", "ParallelSyncs", "detect"},
		{"imported field through pointers only", "auth.go", signature + "{ o := &m.options; o.ParallelSyncs = 1 }", "ParallelSyncs", "detect"},
		{"second writer of a shared struct's field", "peer.go", signature + "{ m.odown = false }", "odown", "detect"},
		{"parameter of a constructor", "peer.go", "func newPeer(l *link) { l.n = 1 }", "n", "link"},

		{"same subject", "link_ping.go", signature + "{ l.n++ }", "", ""},
		{"only writer of a shared struct's field", "peer.go", signature + "{ m.unwritten = true }", "", ""},
		{"other part of an imported struct", "peer.go", signature + "{ m.options.DownAfter = 1 }", "", ""},
		{"only writer of an imported field", "peer.go", signature + "{ o := &l.options; o.DownAfter = 1 }", "", ""},
		{"local copy of an imported struct", "peer.go", signature + "{ o := m.options; o.Quorum = 1 }", "", ""},
		{"nested field of a local copy", "peer.go", signature + "{ c := *m; c.options.Quorum = 1 }", "", ""},
		{"saved form", "peer.go", signature + "{ s := saved(); s.Quorum = 1 }", "", ""},
		{"whole imported struct", "peer.go", signature + "{ m.options = l.options }", "", ""},
		{"address of an imported struct", "peer.go", signature + "{ _ = &l.options }", "", ""},
		{"struct outside the checked ones", "peer.go", signature + "{ u.n++ }", "", ""},
		{"local copy", "peer.go", signature + "{ c := l.cmd; c.up = true }", "", ""},
		{"constructor", "peer.go", "func newLink() { l := &link{n: 1}; l.cmd.up = true }", "", ""},
		{"test", "peer_test.go", signature + "{ l.n++ }", "", ""},
	} {
		t.Run(tc.name, func(t *testing.T) {
			tree := &Tree{Set: token.NewFileSet()}
			require.NoError(t, tree.parse("sentinel/link.go", []byte(linkSource)))
			require.NoError(t, tree.parse("sentinel/detect.go", []byte(detectSource)))
			require.NoError(t, tree.parse("sentinel/"+tc.file, []byte("package sentinel\n"+tc.code+"\n")))
			var want []string
			if tc.field != "" {
				want = []string{"sentinel/" + tc.file + ":2: field " + tc.field + " may be written only in " + tc.owner + "*.go"}
			}
			require.Equal(t, want, tree.FieldWriters(imports))
		})
	}
}
