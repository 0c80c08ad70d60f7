package cli

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// Rule: M-120.
func TestSplitShellLine(t *testing.T) {
	flags := (&world{}).shell().Flags()
	for _, tc := range []struct {
		args, own, first, rest string
		isName                 bool
	}{
		{args: ""},
		{args: "GET k", own: "GET", first: "GET", rest: "k"},
		{args: "m GET --server", own: "m", first: "m", rest: "GET --server"},
		{args: "m --scan --server x", own: "m", first: "m", rest: "--scan --server x"},
		{args: "-n 1 GET k", rest: "-n 1 GET k"},
		{args: "--tls -p 1 m --server=a PING", own: "--tls -p 1 m --server=a", first: "m", rest: "PING", isName: true},
		{args: "--server a PING", own: "--server a PING", first: "PING"},
		{args: "m -- --help", own: "m", first: "m", rest: "--help", isName: true},
		{args: "-- m", rest: "m"},
		{args: "--server", own: "--server"},
	} {
		line := splitShellLine(flags, strings.Fields(tc.args))
		assert.Equal(t, []string{tc.own, tc.first, tc.rest}, []string{strings.Join(line.own, " "), line.first, strings.Join(line.rest, " ")}, tc.args)
		assert.Equal(t, tc.isName, line.isName, tc.args)
	}
}
