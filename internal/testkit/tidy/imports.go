package tidy

import (
	"path"
	"slices"
	"strconv"
	"strings"
)

const module = "gosentinel/"

// room is what the import table says of a package.
type room struct {
	pure    bool
	own     []string // packages of ours it may import; a pattern of package path
	foreign []string // modules it may import
}

// coreRooms is what the core is made of.
var coreRooms = []string{"cluster", "conf", "quorum", "replication", "sentinel",
	"internal/plural", "internal/acl", "internal/command", "internal/escape", "internal/resp", "internal/ordered", "internal/rng", "internal/invariant", "internal/syncrep", "internal/bestcopy"}

// rooms is the import table of S2.1. Standard library packages are free but
// for what purity bans.
var rooms = map[string]room{
	"conf":        {pure: true, own: []string{"internal/syncrep", "internal/acl", "internal/resp"}},
	"quorum":      {pure: true, own: []string{"internal/invariant"}},
	"cluster":     {pure: true, own: []string{"replication", "internal/plural"}},
	"replication": {pure: true, own: []string{"internal/invariant", "internal/plural"}},
	"guard":       {pure: true, own: []string{"replication", "internal/reply", "internal/invariant", "internal/resp"}},
	"sentinel": {pure: true, own: []string{"internal/bestcopy", "internal/syncrep", "cluster", "conf", "quorum", "replication", "internal/plural",
		"internal/command", "internal/escape", "internal/resp", "internal/ordered", "internal/rng", "internal/invariant"}},

	"internal/resp":        {pure: true, foreign: []string{"github.com/tidwall/redcon"}},
	"internal/reply":       {pure: true, own: []string{"internal/resp"}},
	"internal/ordered":     {pure: true},
	"internal/syntax":      {pure: true, own: []string{"internal/resp"}},
	"internal/plural":      {pure: true},
	"internal/syncrep":     {pure: true, own: []string{"replication", "internal/bestcopy"}},
	"internal/bestcopy":    {pure: true, own: []string{"replication", "internal/plural"}},
	"internal/rng":         {pure: true},
	"internal/command":     {pure: true},
	"internal/proxy/slots": {pure: true, own: []string{"internal/resp"}},
	"internal/acl":         {pure: true, own: []string{"internal/command", "internal/resp"}},
	"internal/invariant":   {},
	"internal/escape":      {pure: true},
	"internal/observer":    {},

	"internal/testkit/sim":      {pure: true, own: append([]string{"guard", "internal/proxy/commit"}, coreRooms...)},
	"internal/testkit/scenario": {own: append([]string{"internal/testkit/sim"}, coreRooms...)},

	"internal/readlimit": {foreign: []string{"golang.org/x/sys"}},
	"internal/epoll":     {foreign: []string{"golang.org/x/sys"}},
	"internal/link": {own: []string{"internal/tlsdiag", "internal/acl", "internal/command", "internal/epoll", "internal/resp", "internal/ordered", "internal/rng"},
		foreign: []string{"golang.org/x/sys"}},
	"internal/listener": {own: []string{"internal/readlimit", "internal/acl", "internal/command", "internal/epoll", "internal/resp", "internal/ordered", "internal/rng"},
		foreign: []string{"golang.org/x/sys"}},
	"internal/tlsdiag":       {},
	"internal/tlsconf":       {own: []string{"internal/readlimit"}},
	"internal/proxy/sockets": {own: []string{"internal/epoll"}, foreign: []string{"golang.org/x/sys"}},
	"internal/proxy":         {},
	"internal/proxy/catalog": {pure: true, own: []string{"internal/resp", "internal/proxy/slots"}},
	"internal/proxy/commit":  {pure: true, own: []string{"replication", "internal/plural", "internal/syncrep"}},
	"internal/proxy/engine":  {own: []string{"replication", "internal/proxy/commit", "internal/invariant", "internal/syncrep", "guard", "internal/resp", "internal/proxy/catalog", "internal/proxy/slots", "internal/proxy/sockets"}, foreign: []string{"golang.org/x/sys"}},
	"internal/proxy/proxyd": {own: []string{"internal/plural", "internal/syncrep", "conf", "internal/filewatch", "internal/secretfile", "internal/tlsdiag", "internal/readlimit", "cluster", "guard", "replication", "internal/reply", "internal/tlsconf", "internal/resp",
		"internal/proxy/commit", "internal/proxy/engine", "internal/proxy/sockets", "internal/web"}, foreign: []string{"github.com/prometheus/client_golang"}},
	"internal/trace":     {own: coreRooms, foreign: []string{"github.com/hashicorp/go-msgpack/v2"}},
	"internal/strerror":  {},
	"internal/safefile":  {own: []string{"conf", "internal/readlimit", "internal/strerror"}, foreign: []string{"golang.org/x/sys"}},
	"internal/logging":   {own: []string{"conf", "internal/plural", "internal/safefile"}},
	"internal/process":   {own: []string{"internal/safefile", "internal/strerror"}, foreign: []string{"golang.org/x/sys", "github.com/coreos/go-systemd/v22"}},
	"internal/filewatch": {},

	"internal/secretfile": {own: []string{"conf", "internal/filewatch", "internal/readlimit"}},

	"internal/supervisor": {own: []string{"conf", "internal/filewatch", "internal/logging", "internal/process", "internal/proxy/proxyd", "internal/resp"},
		foreign: []string{"golang.org/x/sys"}},
	"internal/daemon": {own: append([]string{"internal/secretfile", "internal/tlsconf", "internal/link", "internal/listener", "internal/trace",
		"internal/readlimit", "internal/web", "internal/page", "internal/history", "internal/metrics", "internal/observer", "internal/survey",
		"internal/strerror", "internal/safefile", "internal/logging", "internal/process", "internal/filewatch", "internal/supervisor"}, coreRooms...),
		foreign: []string{"golang.org/x/sys"}},
	"internal/metrics": {own: []string{"sentinel", "internal/escape", "internal/reply"}, foreign: []string{"github.com/prometheus/client_golang", "github.com/prometheus/client_model"}},
	"internal/history": {own: []string{"sentinel", "internal/escape", "internal/observer", "internal/plural", "internal/resp"}},
	"internal/web":     {own: []string{"conf", "sentinel", "internal/escape", "internal/history", "internal/observer"}},
	"internal/page":    {},
	"internal/drain":   {pure: true, own: []string{"replication", "internal/plural"}},
	"internal/survey":  {own: []string{"internal/tlsdiag", "cluster", "quorum", "replication", "sentinel", "internal/escape", "internal/plural", "internal/reply"}, foreign: []string{"github.com/redis/go-redis/v9"}},
	"internal/doctor":  {pure: true, own: []string{"quorum", "internal/plural", "internal/reply", "internal/syncrep"}},
	"internal/cli": {own: []string{"internal/drain", "replication", "quorum", "internal/secretfile", "internal/tlsdiag", "internal/readlimit", "conf", "sentinel", "internal/daemon", "internal/escape", "internal/tlsconf",
		"internal/plural", "internal/proxy/proxyd", "internal/trace", "internal/survey", "internal/doctor", "internal/reply", "internal/syncrep"},
		foreign: []string{"github.com/spf13/cobra", "github.com/spf13/pflag", "github.com/schollz/progressbar/v3", "golang.org/x/term"}},
	"cmd/redis-sentinel": {own: []string{"conf", "internal/*"}, foreign: []string{"github.com/spf13/cobra"}},

	"internal/testkit":           {},
	"internal/testkit/logtest":   {},
	"internal/testkit/memdisk":   {},
	"internal/testkit/fakeredis": {own: []string{"internal/resp", "internal/rng"}},
	"internal/testkit/testbed":   {own: []string{"internal/reply", "internal/resp"}},
	"internal/testkit/tidy":      {own: []string{"internal/command", "sentinel"}}, // its tests: every command and event has a row in docs

	"tools/apicheck": {foreign: []string{"golang.org/x/exp", "golang.org/x/tools"}},

	"tools/hunt": {own: []string{"internal/testkit/sim", "internal/testkit/scenario"}},
	"tools/demo": {own: []string{"internal/testkit/testbed", "internal/testkit/fakeredis"}},
	"tools/bench": {own: []string{"internal/testkit/fakeredis", "internal/reply", "internal/testkit/testbed"},
		foreign: []string{"golang.org/x/sys", "github.com/redis/go-redis/v9", "github.com/schollz/progressbar/v3"}},
	"packaging": {own: []string{"conf", "internal/proxy/proxyd"}, foreign: []string{"k8s.io/api", "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring",
		"github.com/CycloneDX/cyclonedx-go", "github.com/sassoftware/go-rpmutils", "go.yaml.in/yaml/v3"}},
	"packaging/sbom":          {foreign: []string{"github.com/CycloneDX/cyclonedx-go"}},
	"packaging/manual":        {own: []string{"internal/cli"}, foreign: []string{"github.com/spf13/cobra", "github.com/cpuguy83/go-md2man/v2"}},
	"integration":             {},
	"integration/fixture":     {own: []string{"internal/testkit/testbed"}, foreign: []string{"github.com/stretchr/testify"}},
	"integration/cluster":     {own: []string{"sentinel"}, foreign: []string{"github.com/redis/go-redis/v9"}},
	"integration/clients":     {foreign: []string{"github.com/redis/go-redis/v9", "github.com/redis/rueidis"}},
	"integration/page":        {own: []string{"internal/page", "sentinel"}, foreign: []string{"github.com/chromedp/chromedp", "github.com/chromedp/cdproto"}},
	"integration/conformance": {},
	"integration/proxy":       {foreign: []string{"golang.org/x/sys"}},
	"integration/versions":    {},
	"integration/synchronous": {},
	"integration/manual":      {},
	"integration/partition":   {own: []string{"integration/netns"}},
	"integration/restarts":    {},
	"integration/bestcopy":    {},
	"integration/netns":       {own: []string{"integration/fixture", "internal/testkit/testbed"}, foreign: []string{"golang.org/x/sys"}},
	"integration/chaos":       {own: []string{"integration/netns"}, foreign: []string{"github.com/anishathalye/porcupine"}},
	"integration/soak":        {},
	"integration/stress":      {foreign: []string{"golang.org/x/sys"}},
}

// testRooms are what tests of any package may import besides.
var (
	testRooms = []string{"internal/rng", "internal/invariant", "internal/testkit/sim", "internal/testkit/scenario", "internal/reply", "internal/resp", "internal/testkit/testbed", "internal/testkit/fakeredis",
		"internal/testkit/logtest", "internal/testkit/memdisk", "integration/fixture"}
	testForeign = []string{"github.com/stretchr/testify", "github.com/tidwall/redcon"}
)

// Imports reports every import that the table does not allow, and every
// package that it does not know.
func (t *Tree) Imports() (found []string) {
	for _, f := range t.Go {
		dir := f.Package()
		r, ok := rooms[dir]
		if !ok {
			found = append(found, f.Path+":1: package "+dir+" has no row in the import table")
			continue
		}
		for _, spec := range f.Syntax.Imports {
			name, err := strconv.Unquote(spec.Path.Value)
			if err == nil && !allowed(f, dir, r, name) {
				found = append(found, t.at(spec, "%s may not import %s", dir, name))
			}
		}
	}
	return found
}

func allowed(f *File, dir string, r room, name string) bool {
	if own, ok := strings.CutPrefix(name, module); ok {
		// Every package that reads user input must be able to use the shared syntax.
		if own == "internal/syntax" || f.IsTest() && (own == dir || slices.Contains(testRooms, own)) {
			return true
		}
		return slices.ContainsFunc(r.own, func(pattern string) bool {
			ok, err := path.Match(pattern, own)
			return err == nil && ok
		})
	}
	first, _, _ := strings.Cut(name, "/")
	if !strings.Contains(first, ".") {
		return f.IsTest() || !r.pure || !slices.Contains(impure, name)
	}
	within := func(mod string) bool { return name == mod || strings.HasPrefix(name, mod+"/") }
	return slices.ContainsFunc(r.foreign, within) || f.IsTest() && slices.ContainsFunc(testForeign, within)
}
