package serverd

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
)

const compressionOff, compressionOn = "CONFIG SET rdbcompression no", "CONFIG SET rdbcompression yes"

func newCompressingHost(t *testing.T, config, compression string) *host {
	h := newHost(t)
	h.writeAppendOnly()
	h.start(config)
	h.server.set("CONFIG GET", listReply("rdbcompression "+compression))
	h.report("role pending sync-replicas 1", h.sentinels...)
	return h
}

// Rule: M-35.
func TestStartSkipsCompressionOnce(t *testing.T) {
	const replica, online = "role:slave", "slave0:ip=a,state=online,lag=0"
	off, both := []string{compressionOff}, []string{compressionOff, compressionOn}
	for _, tc := range []struct {
		name, config, compression string
		infos, sent               []string
	}{
		{"cold start", withAOF, "yes", []string{replica, "", "sync_full:1 connected_slaves:1"}, off},
		{"replica is in sync", withAOF, "yes", []string{replica, online, ""}, both},
		{"another algorithm", withAOF, "lz4", []string{replica, online, ""}, []string{compressionOff, "CONFIG SET rdbcompression lz4"}},
		{"link is up", withAOF, "yes", []string{replica, replica + " master_link_status:up", replica}, both},
		{"repeated full sync", withAOF, "yes", []string{"", "sync_full:2 connected_slaves:1"}, both},
		{"failed rewrite", withAOF, "yes", []string{replica, "aof_last_bgrewrite_status:err"}, both},
		{"no room", withAOF, "yes", []string{"used_memory:1000000000000000000"}, nil},
		{"the operator has it off", withAOF, "no", []string{replica, online}, nil},
		{"no append-only file", withSnapshots, "yes", []string{replica}, nil},
	} {
		h := newCompressingHost(t, tc.config, tc.compression)
		h.poll(replica)
		require.Empty(t, h.server.commands("CONFIG"), "no Sentinel has been queried yet")
		h.checkReadiness(t.Context())
		for _, info := range tc.infos {
			h.poll(info)
		}
		require.Equal(t, tc.sent, h.server.distinct("CONFIG SET"), tc.name)
	}
}

// Rule: M-35.
func TestReloadOfCompressionOutlastsTheStart(t *testing.T) {
	needServer(t)
	h := newCompressingHost(t, withAOF, "yes")
	h.checkReadiness(t.Context())
	h.poll("")
	h.configure(withAOF + "rdbcompression no")
	edited, err := h.readConfig()
	require.NoError(t, err)
	require.NoError(t, h.reloadConfig(t.Context(), edited))
	h.poll("master_link_status:up")
	require.Equal(t, []string{compressionOff}, h.server.distinct("CONFIG SET"))
}

// Rule: M-35.
func TestFailedUncompressedSaveIsRepeatedWithCompression(t *testing.T) {
	h := newCompressingHost(t, withAOF, "yes")
	h.server.set("SHUTDOWN", resp.Err("ERR Errors trying to SHUTDOWN. Check logs."))
	require.Error(t, h.tryFinalSnapshot(t.Context()))
	require.Regexp(t, compressionOff+".*SHUTDOWN SAVE.*"+compressionOn+".*SHUTDOWN SAVE$", strings.Join(h.server.commands(""), " "))
}

// Rule: M-36.
func TestVectorSettingLastsUntilTheFileIsLoaded(t *testing.T) {
	h := newHost(t)
	h.start(withAOF)
	h.data.replacedSettings[vectorSetting] = "no"
	h.poll("loading:1")
	require.Empty(t, h.server.commands("CONFIG"))
	h.server.set("CONFIG SET", resp.Err("BUSY a script is running"))
	h.poll("")
	require.Contains(t, h.data.replacedSettings, vectorSetting)
	h.server.set("CONFIG SET", resp.OK)
	h.poll("")
	require.Empty(t, h.data.replacedSettings)
	require.Equal(t, []string{"CONFIG SET " + vectorSetting + " no"}, h.server.distinct("CONFIG"))
}
