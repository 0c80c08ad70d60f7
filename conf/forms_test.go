package conf

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Each form means the same as the canonical one in a file, on the command line and in SENTINEL SET.
func TestOwnSettingsAcceptCommonForms(t *testing.T) {
	for typed, canonical := range map[string]string{
		"DRAIN 1.5S": "drain 1500", "http TRUE": "http yes", "http off": "http no", "http :80,localhost:81, -[::1]:82": "http *:80 81 -[::1]:82",
		"http-tls On": "http-tls yes", "http-pprof 1": "http-pprof yes", "hello-auth false": "hello-auth off", "history-size 1MiB": "history-size 1048576",
		"history OFF": "history no", "history true": "history yes", "trace no": `trace ""`, "trace yes": "trace sentinel.trace",
		"max-lag m 1mb": "max-lag m 1048576", "refused-after m 2s": "refused-after m 2000", "refused-after m 0s": "refused-after m 0",
		"hold-while-streaming m 1min": "hold-while-streaming m 60000", "failover-limit m 3 1h": "failover-limit m 3 3600000",
		"adopt-handover m False": "adopt-handover m no", "prefer-zone m A,,b,": "prefer-zone m a,b",
		"candidate m redis://DB:1,:2 never": "candidate m db:1 never\n#gosentinel candidate m 127.0.0.1:2 never",
	} {
		const master = "sentinel monitor m 10.0.0.1 6379 2\n"
		want, err := load(master + "#gosentinel " + canonical)
		require.NoError(t, err, canonical)
		got, err := load(master + "#gosentinel " + typed + " # it's a comment")
		require.NoError(t, err, typed)
		assert.Equal(t, want.State, got.State, typed)

		words := strings.Fields(typed)
		args := append([]string{mainFile, "--gosentinel-" + words[0] + "=" + words[1]}, words[2:]...)
		got, err = loadFiles(map[string]string{mainFile: master}, "", args...)
		require.NoError(t, err, args)
		assert.Equal(t, want.State, got.State, args)

		if o := FindOption(ownOption + words[0]); o != nil {
			options := DefaultOptions(2)
			_, ok := o.Set(&options, words[2:])
			assert.True(t, ok, typed)
			assert.Equal(t, want.State.Masters[0].Options, options, typed)
		}
	}
}

func TestMalformedValuesAreRefused(t *testing.T) {
	for line, want := range map[string]string{
		"#gosentinel drain 1m": "from 0 to 30000 ms", "#gosentinel trace-size mb": "from 1mb to 1024gb", "#gosentinel http db:80": msgDoor,
		"#gosentinel max-lag m 1,5mb": "expected a size", "#gosentinel refused-after m 49": "from 50 to", "#gosentinel failover-limit m 3 soon": "a period",
		"#gosentinel candidate m redis://u:p@db:1 never": msgPair, "#gosentinel candidate m db:1,db never": msgPair,
		// Redis's directives keep Redis's syntax.
		"sentinel down-after-milliseconds m 5s": msgInt, "protected-mode true": msgBool,
	} {
		_, err := load("sentinel monitor m 10.0.0.1 6379 2\n" + line)
		assert.ErrorContains(t, err, strings.Replace(line, "redis://u:p@db:1", "***", 1))
		assert.ErrorContains(t, err, want)
	}
}

func TestOptionCheck(t *testing.T) {
	assert.NoError(t, FindOption("gosentinel-max-lag").Check([]string{"1mb"}))
	assert.ErrorContains(t, FindOption("gosentinel-max-lag").Check([]string{"much"}), "expected a size")
	assert.Error(t, FindOption("parallel-syncs").Check([]string{"0"}), "a file accepts it, SENTINEL SET does not")
}
