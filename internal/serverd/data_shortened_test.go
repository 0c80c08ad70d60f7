package serverd

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// recordLength lets the supervisor record the synced length as it does when the server exits.
func (h *host) recordLength() {
	exited, exit := context.WithCancel(h.t.Context())
	exit()
	h.trackSynced(exited, h.data.files)
}

func (h *host) startsShortened() bool { return slices.Contains(h.config.arguments(""), "2147483646") }

// crashedHost has had two commands in its append-only file.
func crashedHost(t *testing.T) *host {
	h := newHost(t)
	h.writeAppendOnly()
	h.write(incrementFile, setCommand+setCommand)
	h.start(withAOF)
	h.poll("")
	h.recordLength()
	return h
}

// Rule: SY-32.
func TestOnlyAShortenedFileIsMarked(t *testing.T) {
	cut := func(h *host) { h.write(incrementFile, setCommand) }
	for name, c := range map[string]struct {
		change func(h *host)
		config string
		want   bool
	}{
		"unchanged":         {func(*host) {}, "", false},
		"longer":            {func(h *host) { h.write(incrementFile, strings.Repeat(setCommand, 3)) }, "", false},
		"cut":               {cut, "", true},
		"zeroed":            {func(h *host) { h.write(incrementFile, setCommand+strings.Repeat("\x00", len(setCommand))) }, "", true},
		"never promoted":    {cut, "replica-priority 0\n", false},
		"not synced":        {cut, "appendfsync no\n", false},
		"moved away":        {func(h *host) { require.NoError(t, os.RemoveAll(h.path("appendonlydir"))) }, "", false},
		"recreated":         {func(h *host) { cut(h); h.write(baseFile, "REDIS0009\xfa later") }, "", false},
		"its base is empty": {func(h *host) { cut(h); h.write(baseFile, "") }, "", true},
	} {
		h := crashedHost(t)
		c.change(h)
		h.start(withAOF + c.config)
		require.Equal(t, c.want, h.startsShortened(), name)
	}
}

// A rewrite of Redis 6.2 shortens the file under the same name, possibly while nothing updates the record.
//
// Rule: SY-32.
func TestRewrittenSingleFileIsNotShortened(t *testing.T) {
	for text, want := range map[string]bool{emptySnapshot + setCommand: true, "REDIS0009\xfa later": false} {
		h := newHost(t)
		h.write("appendonly.aof", emptySnapshot+setCommand+setCommand)
		h.start(withAOF)
		h.poll("")
		h.recordLength()
		h.write("appendonly.aof", text)
		h.start(withAOF)
		require.Equal(t, want, h.startsShortened())
	}
}

// Rule: SY-32.
func TestShortenedFileStaysMarkedUntilItsServerJoins(t *testing.T) {
	for _, joined := range []string{"role:master", "role:slave slave_priority:2147483646 master_link_status:up"} {
		h := crashedHost(t)
		h.write(incrementFile, setCommand)
		for range 2 {
			h.start(withAOF + "replica-priority 7\n")
			require.True(t, h.startsShortened())
			h.poll("role:slave slave_priority:2147483646 master_link_status:down")
			require.ErrorContains(t, h.tryFinalSnapshot(t.Context()), "shortened")
			h.recordLength()
		}
		kept, err := filepath.Glob(h.path("shortened-*/" + incrementFile))
		require.NoError(t, err)
		require.Len(t, kept, 1)
		require.Empty(t, h.server.commands("CONFIG SET replica-priority"))

		h.poll(joined)
		require.Equal(t, []string{"CONFIG SET replica-priority 7"}, h.server.distinct("CONFIG SET replica-priority"))
		h.recordLength()
		h.start(withAOF)
		require.False(t, h.startsShortened())
	}
}
