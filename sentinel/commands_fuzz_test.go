package sentinel

import (
	"bytes"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Any request that the listener passes on gets exactly one reply, by MONITOR's
// deadline at the latest, and breaks nothing.
func FuzzRequest(f *testing.F) {
	for _, cmd := range commands.Must("sentinel").Subcommands {
		for _, tail := range []string{"", " mm", " mm x", " mm 10.0.0.1 6379 2", " 10.0.0.1 6379 3 abc", " set announce-port 1", " mm quorum 2 auth-pass"} {
			f.Add([]byte("sentinel " + cmd.Name + tail))
		}
	}
	f.Add([]byte(""))
	f.Add([]byte("info everything"))
	f.Add([]byte("role"))
	f.Add([]byte("publish __sentinel__:hello 10.0.0.3,26379," + testID + ",0,mm,10.0.0.1,6379,0"))
	f.Add([]byte("sentinel monitor m3 host.example 1 1"))
	f.Fuzz(func(t *testing.T, text []byte) {
		in, err := NewRequest(commands, 1, "", bytes.Split(text, []byte(" ")))
		if err != nil || handlers[in.Command.FullName].run == nil {
			return // the listener replies
		}
		in.ScriptPaths()
		st := around(watched("mm", "10.0.0.1", 6379, 2), 1, 1)
		st.ResolveHostnames, st.DenyScriptsReconfig = true, false
		r := newRig(t, st)
		es := r.step(in)
		es = append(es, r.wait(3*time.Second)...)
		answers := 0
		for _, e := range es {
			if a, ok := e.Action.(Respond); ok && a.ID == 1 {
				answers++
				require.NotEmpty(t, wire(a.Value))
			}
		}
		require.Equal(t, 1, answers)
		saved, _ := r.c.Durable()
		_, err = New(Stamp{}, saved, 1)
		require.NoError(t, err, "what is saved loads")
	})
}
