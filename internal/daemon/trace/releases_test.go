package trace

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/replication"
	"gosentinel/sentinel"
)

const releases = "../../../testdata/releases/"

func eventLines(text string) []string {
	return regexp.MustCompile(`(?m)^\S+Z \+\S+ #\d+ .*$`).FindAllString(text, -1)
}

// Each trace of each release shows the events and the number of records that
// the release itself found in it, whether or not today's core can re-execute it.
//
// Rule: R-12.
func TestTracesOfReleasesOpen(t *testing.T) {
	paths, err := filepath.Glob(releases + "*/*.trace")
	require.NoError(t, err)
	require.GreaterOrEqual(t, len(paths), 4)
	for _, path := range paths {
		t.Run(strings.TrimPrefix(path, releases), func(t *testing.T) {
			want, err := os.ReadFile(path + ".txt")
			require.NoError(t, err)
			records := regexp.MustCompile(`replayed (\d+) records`).FindStringSubmatch(string(want))[1]

			text, err := report(ReportOptions{Path: path})
			require.NoError(t, err)
			require.Contains(t, text, "written by another build")
			require.Contains(t, text, "+switch-master main 127.0.0.1 6379 127.0.0.1 6380")
			require.Equal(t, eventLines(string(want)), eventLines(text))
			require.Contains(t, text, " "+records+" records")

			text, err = report(ReportOptions{Path: path, Dump: true})
			require.NoError(t, err)
			require.Equal(t, records, fmt.Sprint(len(eventLines(text))), "one line for each record")
			require.Contains(t, text, "role:slave", "INFO replies are stored as differences")
			require.NotContains(t, text, "fixture-password")

			text, err = report(ReportOptions{Path: path, Until: "+sdown", Explain: true})
			require.NoError(t, err)
			require.Contains(t, text, "Emit +sdown ")
			require.NotContains(t, text, "+switch-master")
			text, err = report(ReportOptions{Path: path, Until: "17"})
			require.NoError(t, err)
			require.Contains(t, text, " 17 records")
			text, err = report(ReportOptions{Path: path, Until: "+1ms"})
			require.NoError(t, err)
			require.NotContains(t, text, "+switch-master")
		})
	}
}

// Positions in the boot configuration of a release map to today's fields.
func TestBootOfReleasesIsDecoded(t *testing.T) {
	boot := func(release string) (st conf.State) {
		data, err := os.ReadFile(releases + release + "/first.trace")
		require.NoError(t, err)
		p, err := Open(bytes.NewReader(data))
		require.NoError(t, err)
		require.NoError(t, p.Header.boot(&st))
		require.True(t, putSecrets(&st, p.Header.Secrets))
		require.Equal(t, 26379, st.Port)
		require.True(t, st.StrictDurability)
		m := st.Masters[0]
		require.Equal(t, "main {127.0.0.1 6379} 2 1s 20s 2\n", fmt.Sprintln(m.Name, m.Addr, m.Quorum, m.DownAfter, m.FailoverTimeout, m.ParallelSyncs))
		require.NotNil(t, m.AuthPass)
		return st
	}
	boot("e0ea0c9")
	for _, release := range []string{"6768c3b", "8f7d26f5", "f2ff3428", "b5fb9af5", "09980386", "4e5416a0", "cbc51c09", "50f8d707", "ab6a0480"} {
		st := boot(release)
		require.Equal(t, conf.FailoverLimit{Most: 5, Within: 60e9}, st.Masters[0].FailoverLimit)
		require.Equal(t, "watch", st.Clusters[0].ClusterFailover)
	}
	st := boot("4e5416a0")
	m := st.Masters[0]
	require.Equal(t, "true 2 1 10m0s 1h0m0s\n", fmt.Sprintln(m.WaitForMaster, m.ExpectedSentinels, m.ExpectedReplicas, m.ForgetAfter, m.FailbackAfter))
	require.Equal(t, "800ms", boot("cbc51c09").Masters[0].UnreachableAfter.String())
}

// These structs are stored by field position. Appending a field keeps released
// traces readable; inserting one would silently change their meaning.
func TestStoredFieldsKeepTheirPositions(t *testing.T) {
	for _, tc := range []struct {
		value  any
		fields string
	}{
		{Header{}, "Format Version Segment Why Seed At Boot Secrets State Build"},
		{sentinel.Stamp{}, "Mono Wall Zone"},
		{sentinel.LinkUp{}, "Link Local"},
		{sentinel.LinkDown{}, "Link Refused Reason Ours"},
		{sentinel.Resolved{}, "Host IPs Reason"},
		{sentinel.Persisted{}, "Seq Took Reason"},
		{sentinel.ScriptUp{}, "Job PID"},
		{sentinel.ScriptDone{}, "Job Code Signal"},
		{sentinel.Slept{}, "For"},
		{sentinel.Persist{}, "Seq"},
		{sentinel.Dial{}, "Link Addr Timeout PubSub Mute Abortive"},
		{replication.Addr{}, "Host IP Port"},
		{sentinel.Hangup{}, "Link"},
		{sentinel.Show{}, "Master Host Port Gone"},
		{sentinel.Tell{}, "Channel Payload"},
		{sentinel.SetLogLevel{}, "Level"},
		{sentinel.RunScript{}, "Job Argv"},
		{sentinel.KillJob{}, "Job"},
		{sentinel.Resolve{}, "Host"},
		{sentinel.Exit{}, "Code"},
		{sentinel.DiskSick{}, "On Silent"},
	} {
		for i, name := range strings.Fields(tc.fields) {
			require.Equal(t, name, reflect.TypeOf(tc.value).Field(i).Name, "add new fields at the end of %T", tc.value)
		}
	}
}

// withHeader stores a trace with a changed header, followed by extra frames.
func withHeader(t *testing.T, data []byte, change func(*Header), extra ...[]byte) string {
	frames, err := newFrameReader(bytes.NewReader(data))
	require.NoError(t, err)
	h, err := readHeader(frames)
	require.NoError(t, err)
	change(&h)
	rest, err := io.ReadAll(frames.r)
	require.NoError(t, err)
	frame := func(body []byte) []byte {
		b := append(make([]byte, frameHead), body...)
		sealFrame(b)
		return b
	}
	e := newEncoder(nil)
	e.put(&h)
	data = append(append([]byte(mark), frame(e.b)...), rest...)
	for _, body := range extra {
		data = append(data, frame(body)...)
	}
	path := filepath.Join(t.TempDir(), "trace")
	require.NoError(t, os.WriteFile(path, data, 0o600))
	return path
}

// The same mismatch is a fault in a trace of this build and a note in a trace
// of another one.
func TestOnlyThisBuildMustMatch(t *testing.T) {
	for name, tc := range map[string]struct {
		rotated bool
		change  func(*Header)
		failure string
	}{
		"other effects":       {false, func(h *Header) { h.Boot = bytes.Replace(h.Boot, []byte("10.0.0.9"), []byte("10.0.0.4"), 1) }, "the effects differ"},
		"other configuration": {false, func(h *Header) { h.Secrets = nil }, "configuration cannot be loaded"},
		"other core layout":   {true, func(h *Header) { h.State[0]++ }, "different layout"},
	} {
		t.Run(name, func(t *testing.T) {
			data := recording(t, tc.rotated)
			want, err := report(ReportOptions{Path: withHeader(t, data, func(*Header) {})})
			require.NoError(t, err)
			require.NotContains(t, want, "another build")

			_, err = report(ReportOptions{Path: withHeader(t, data, tc.change)})
			require.ErrorContains(t, err, tc.failure)

			other := withHeader(t, data, func(h *Header) { tc.change(h); h.Build = "other" })
			text, err := report(ReportOptions{Path: other})
			require.NoError(t, err)
			require.Equal(t, eventLines(want), eventLines(text))
			require.Equal(t, 1, strings.Count(text, "cannot re-execute"))
			text, err = report(ReportOptions{Path: other, Explain: true})
			require.NoError(t, err)
			require.Contains(t, text, "the state of the core is not available")
			_, err = report(ReportOptions{Path: other, Strict: true})
			require.ErrorContains(t, err, tc.failure)
			require.NotErrorIs(t, err, ErrCorrupt)
		})
	}
}

func TestMatchingTraceOfAnotherBuildIsReExecuted(t *testing.T) {
	for _, rotated := range []bool{false, true} {
		text, err := report(ReportOptions{Path: withHeader(t, recording(t, rotated), func(h *Header) { h.Build = "other" }), Dump: true})
		require.NoError(t, err)
		require.NotContains(t, text, "cannot re-execute")
		require.Contains(t, text, "disk seq=", "the state of the core")
	}
}

func TestUnknownRecordOfAnotherBuildIsNotCorruption(t *testing.T) {
	unknown := []byte{100, 0, 0, 0, 0}
	_, err := report(ReportOptions{Path: withHeader(t, recording(t, false), func(*Header) {}, unknown)})
	require.ErrorIs(t, err, ErrCorrupt)
	text, err := report(ReportOptions{Path: withHeader(t, recording(t, false), func(h *Header) { h.Build = "other" }, unknown)})
	require.ErrorIs(t, err, ErrFormat)
	require.Contains(t, text, "+monitor master m ")
}
