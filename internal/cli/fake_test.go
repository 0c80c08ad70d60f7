package cli

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	fake "gosentinel/internal/testkit/fakesentinel"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/status"
)

var rewrite = flag.Bool("rewrite", false, "regenerate the golden files")

// fakes are Sentinels at 10.0.0.11 to 13 that say what a test has written down.
type fakes struct {
	*testbed.Scripted
	width int             // of the terminal, 0 = none
	ctx   context.Context // of the calls; nil = the test's
	until string          // a call is interrupted when it has printed this; "" = never
}

// paper is what is printed on; stop is called when until stands there.
type paper struct {
	bytes.Buffer
	until string
	stop  func()
}

func (p *paper) Write(b []byte) (int, error) {
	n, err := p.Buffer.Write(b)
	if p.until != "" && strings.Contains(p.String(), p.until) {
		p.stop()
	}
	return n, err
}

func newFakes(t *testing.T) *fakes {
	t.Helper()
	net, err := testbed.NewScripted()
	require.NoError(t, err)
	t.Cleanup(func() { net.Close() })
	return &fakes{Scripted: net}
}

// serve answers from a table of commands in lower case.
func (f *fakes) serve(t *testing.T, address string, table map[string][]resp.Value) {
	t.Helper()
	require.NoError(t, f.Serve(address, func(args []string) []resp.Value {
		if v, ok := table[strings.ToLower(strings.Join(args, " "))]; ok {
			return v
		}
		if strings.Join(args, " ") == "SENTINEL FINDINGS" {
			return []resp.Value{resp.List()}
		}
		return []resp.Value{resp.Err("ERR No such master with that name")}
	}))
}

// call runs a sub-command in process.
func (f *fakes) call(t *testing.T, args ...string) (status int, stdout, stderr string) {
	t.Helper()
	ctx := f.ctx
	if ctx == nil {
		ctx = t.Context()
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	out, errs := paper{until: f.until, stop: stop}, bytes.Buffer{}
	w := world{dial: f.Dial, width: func(*cobra.Command) int { return f.width }}
	root := &cobra.Command{Use: "redis-sentinel", SilenceUsage: true}
	root.AddCommand(w.commands()...)
	root.SetArgs(args)
	root.SetIn(strings.NewReader(""))
	root.SetOut(&out)
	root.SetErr(&errs)
	status = Status(root.ExecuteContext(ctx))
	return status, out.String(), errs.String()
}

// golden compares with a file of testdata.
func golden(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if *rewrite {
		require.NoError(t, os.MkdirAll("testdata", 0o755))
		require.NoError(t, os.WriteFile(path, []byte(got), 0o644))
	}
	want, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, string(want), got)
}

var pairs, asJSON = fake.Pairs, fake.JSON

// explained returns a gosentinel's explanation of a master.
func explained(name, address string, verdict status.Verdict, sentence string, replicas ...string) status.Explanation {
	e := status.Explanation{Master: name, Address: address, Verdict: verdict, Sentence: sentence, Ready: verdict == status.VerdictReady}
	list := status.Reason{Code: "replicas", OK: status.Good, Text: "a replica can be promoted", Rule: "B-711"}
	for _, r := range replicas {
		host, verdict, _ := strings.Cut(r, " ")
		list.Sub = append(list.Sub, status.Reason{Code: "replica", OK: status.Neutral, Text: r, Data: map[string]any{"replica": host, "verdict": verdict}})
	}
	e.Reasons = []status.Reason{
		{Code: "usable", OK: status.Good, Text: "3 of 3 Sentinels usable, 2 needed", Rule: "E-16", Data: map[string]any{"usable": 3, "known": 3, "needed": 2}},
		list,
	}
	return e
}

// deployment has three Sentinels, of which one is an original and one is down, and
// masters in several states.
func deployment(t *testing.T) *fakes {
	t.Helper()
	f := newFakes(t)
	masters := []struct {
		flags string
		status.Explanation
	}{
		{"master", explained("carts", "10.1.0.1:6379", status.VerdictReady, "up, ready to fail over to 10.1.0.2:6379", "10.1.0.2:6379 would be promoted", "10.1.0.3:6379 eligible")},
		{"master", explained("feed", "10.2.0.1:6379", status.VerdictNotReady, "up; not ready to fail over: no replica can be promoted: both have priority 0", "10.2.0.2:6379 rejected", "10.2.0.3:6379 rejected")},
		{"master,s_down,o_down", explained("orders", "10.3.0.1:6379", status.VerdictNoMajority, "ODOWN for 42 s; 1 of 3 Sentinels usable, 2 needed", "10.3.0.2:6379 eligible")},
		{"master,s_down,o_down,failover_in_progress", explained("session", "10.4.0.1:6379", status.VerdictPromoting, "promoting 10.4.0.2:6379 in epoch 77", "10.4.0.2:6379 chosen")},
	}
	info := func(text string) []resp.Value {
		return []resp.Value{resp.Str(text + "\r\nsentinel_tilt:0\r\n")}
	}
	one := map[string][]resp.Value{
		"ping": {resp.Status("PONG")}, "info": info("redis_version:7.2.4\r\ngosentinel_version:0.2.0"),
		"sentinel myid": {resp.Str("3e620621aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa")}, "sentinel proxy": {resp.List()},
	}
	two := map[string][]resp.Value{"ping": {resp.Status("PONG")}, "info": info("redis_version:7.0.15"), "sentinel myid": {resp.Str("3f6d589ebbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb")}}
	var all []resp.Value
	for i := range masters {
		m := &masters[i]
		host, _, _ := strings.Cut(m.Address, ":")
		fields := pairs(fmt.Sprintf("name=%s ip=%s port=6379 flags=%s config-epoch=%d quorum=2 num-slaves=%d num-other-sentinels=2", m.Master, host, m.flags, 7*i, len(m.Reasons[1].Sub)))
		all = append(all, fields)
		one["sentinel master "+m.Master] = []resp.Value{fields}
		one["sentinel explain "+m.Master+" json"] = []resp.Value{asJSON(t, m.Explanation)}
		one["sentinel sentinels "+m.Master] = []resp.Value{resp.List(pairs("ip=10.0.0.12 port=26379"), pairs("ip=10.0.0.13 port=26379"))}
	}
	one["sentinel masters"] = []resp.Value{resp.List(all...)}
	two["sentinel masters"] = []resp.Value{resp.List(all[1], all[2], all[3], pairs("name=carts ip=10.1.0.9 port=6379 flags=master config-epoch=0"))}
	f.serve(t, "10.0.0.11:26379", one)
	f.serve(t, "10.0.0.12:26379", two)
	return f
}
