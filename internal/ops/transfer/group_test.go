package transfer

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/redcon"

	"gosentinel/internal/survey"
)

func TestResumeFailoverJudgesByTheState(t *testing.T) {
	for _, maintenance := range []string{"yes", "no"} {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		t.Cleanup(func() { ln.Close() })
		go redcon.Serve(ln, func(c redcon.Conn, command redcon.Command) {
			if string(command.Args[len(command.Args)-1]) == "mymaster" {
				c.WriteAny([]string{"maintenance", maintenance})
				return
			}
			c.WriteError("ERR any words")
		}, nil, nil)
		g := &Group{Options: Options{Name: "mymaster", Sentinels: []string{ln.Addr().String()}}, sentinels: survey.New(survey.Options{})}
		t.Cleanup(g.Close)
		err = g.resumeFailover(t.Context())
		require.Equal(t, maintenance == "yes", err != nil, err)
	}
}
