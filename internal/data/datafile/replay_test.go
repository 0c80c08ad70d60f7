package datafile

import (
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
)

// Rule: M-41, M-83.
func TestReplay(t *testing.T) {
	encode := func(lines ...string) (text string) {
		for _, line := range lines {
			if line[0] == '#' {
				text += line + "\r\n"
				continue
			}
			text += string(resp.AppendCommand(nil, strings.Split(line, " ")...))
		}
		return text
	}
	large := strings.Repeat("x", 3*bufferBytes)
	file := encode("#TS:1", "SET a #TS:2", "MULTI", "wipe", "#TS:3", "hpersist "+large+" FIELDS 1 f", "EXEC", "keep h FIELDS 1 g")
	rename := func(name []byte) string {
		return map[string]string{"wipe": "flushdb", "keep": "hpersist"}[string(name)]
	}
	convert := func(r Replay, file string) (string, error) {
		var out strings.Builder
		size, err := r.Write(&out, io.NewSectionReader(strings.NewReader(file), 0, int64(len(file))))
		require.True(t, err != nil || size == int64(out.Len()))
		return out.String(), err
	}
	stream, err := convert(Replay{Rename: rename, RepairPersist: true}, file)
	require.NoError(t, err)
	require.Equal(t, encode("SET a #TS:2", "MULTI", "flushdb", "HPEXPIREAT "+large+" 32503680000000 FIELDS 1 f", "hpersist "+large+" FIELDS 1 f", "EXEC",
		"HPEXPIREAT h 32503680000000 FIELDS 1 g", "hpersist h FIELDS 1 g"), stream)

	unknown := encode("CLUSTER RESET", "TRIMSLOTS RANGES 1 5", "TRIMSLOTS RANGES 1 5 16384", "CLUSTER FLUSHSLOT x", "CLUSTER")
	stream, err = convert(Replay{}, encode("CLUSTER SYNCSLOTS FINISH "+large, "cluster flushslot 7 ASYNC", "TRIMSLOTS RANGES 2 1 2 8 9")+unknown)
	require.NoError(t, err)
	script := bulk("EVAL") + bulk(deleteSlots) + bulk("0")
	require.Equal(t, "*5\r\n"+script+bulk("7")+bulk("7")+"*7\r\n"+script+bulk("1")+bulk("2")+bulk("8")+bulk("9")+unknown, stream)

	plain := encode("hpersist h FIELDS 1 f")
	stream, err = convert(Replay{}, plain)
	require.NoError(t, err)
	require.Equal(t, plain, stream)
	_, err = convert(Replay{}, plain[:len(plain)-1])
	require.ErrorIs(t, err, io.ErrUnexpectedEOF)
}
