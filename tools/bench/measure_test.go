package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestQuantile(t *testing.T) {
	var v []float64
	for i := 20; i >= 1; i-- {
		v = append(v, float64(i))
	}
	require.EqualValues(t, 10, quantile(v, 50))
	require.EqualValues(t, 19, quantile(v, 95))
	require.EqualValues(t, 20, quantile(v, 100))
	require.EqualValues(t, 1, quantile(v, 1))
	require.EqualValues(t, 3, quantile([]float64{3}, 50))
	require.EqualValues(t, 20, v[0], "the samples keep their order")
}

func TestFormat(t *testing.T) {
	for want, v := range map[string]float64{
		"1.87M": 1_871_000, "117k": 117_300, "9999": 9_999, "353": 353.4, "26.1": 26.12, "1.0": 1, "0.25": 0.249, "0.0": 0,
		"-0.30": -0.3, "-12.0": -12,
	} {
		require.Equal(t, want, perSecond.format(v))
	}
	require.Equal(t, "19200", milliseconds.format(19_200))
}

// The text is what redis-benchmark 7.0.15 prints.
func TestParseLoad(t *testing.T) {
	const head = `"test","rps","avg_latency_ms","min_latency_ms","p50_latency_ms","p95_latency_ms","p99_latency_ms","max_latency_ms"` + "\n"
	l, err := parseLoad(head + `"PING","117370.89","0.222","0.088","0.207","0.319","0.527","1.271"` + "\n")
	require.NoError(t, err)
	require.Equal(t, load{117370.89, 0.207, 0.527}, l)

	for name, text := range map[string]string{
		"nothing":       "",
		"one line":      head,
		"no number":     head + `"PING","x","0.222","0.088","0.207","0.319","0.527","1.271"` + "\n",
		"other columns": "\"test\",\"rps\"\n\"PING\",\"117370.89\"\n",
		"an error":      "Could not connect to Redis at 127.0.0.1:1: Connection refused\n",
	} {
		_, err := parseLoad(text)
		require.Error(t, err, name)
	}
}
