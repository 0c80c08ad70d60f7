package syntax

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestWords(t *testing.T) {
	for _, s := range []string{"yes", "TRUE", "On", "1"} {
		word, err := Choice(s, "yes", "no", "optional")
		require.NoError(t, err)
		assert.Equal(t, "yes", word)
	}
	word, _ := Choice("False", "off", "watch")
	assert.Equal(t, "off", word)
	_, err := Choice("yes", "off", "watch")
	assert.EqualError(t, err, "expected one of off, watch")
	for s, want := range map[string]string{"no": "", "OFF": "", "none": "", "./no": "./no", "0": "", "Yes": "usual"} {
		assert.Equal(t, want, Path(s, "usual"))
	}
}

func TestDuration(t *testing.T) {
	for s, ms := range map[string]time.Duration{"0": 0, "+250": 250, "010": 10, "5S": 5000, "1.5s": 1500, ".5s": 500, "0.001s": 1,
		"2min": 120000, "1m30s": 90000, "5 s": 5000, "1d": 86400000} {
		d, err := Millis(s, 0, 24*time.Hour)
		require.NoError(t, err, s)
		assert.Equal(t, ms*time.Millisecond, d, s)
	}
	for _, s := range []string{"", "s", ".s", "-1", "-1s", "1.5", "1,5s", "1.2.3s", "1m30", "5x", "1us", "2d", "99999999999999999999", "200000d200000d"} {
		_, err := Millis(s, 0, 24*time.Hour)
		assert.Error(t, err, s)
	}
	_, err := Duration("5", 0)
	assert.Error(t, err, "no default unit")
}

func TestSize(t *testing.T) {
	for s, want := range map[string]int64{"7": 7, "1k": 1000, "1MB": 1 << 20, "1Mi": 1 << 20, "1.5GiB": 3 << 29} {
		n, err := Size(s, 0, 1<<40)
		require.NoError(t, err, s)
		assert.Equal(t, want, n, s)
	}
	for _, s := range []string{"", "mb", "-1", "1.000", "1mb1", "2tb", "1xb", "99999999999gb"} {
		_, err := Size(s, 0, 1<<40)
		assert.ErrorContains(t, err, "from 0 to 1024gb", s)
	}
}

func TestAddresses(t *testing.T) {
	for _, c := range []struct {
		words []string
		want  string
	}{
		{[]string{"a:1,b", "c,", ":2"}, "[a:1 b:9 c:9 127.0.0.1:2]"},
		{[]string{"a", "1", "::1", "2", "[::2]", "[fe80::1%eth0]:3"}, "[a:1 [::1]:2 [::2]:9 [fe80::1%eth0]:3]"},
		{[]string{"redis://a:1/0,REDIS://u:p,q@b, c"}, "[a:1 b:9 c:9]"},
	} {
		all, err := Addresses(c.words, 9)
		require.NoError(t, err)
		assert.Equal(t, c.want, fmt.Sprint(all))
	}
	for s, want := range map[string]Address{
		"rediss://u:p%40/,@x@h:1": {Host: "h", Port: 1, URL: true, TLS: true, User: "u", Password: "p@/,@x"},
		"redis://p@h/":            {Host: "h", Port: 9, URL: true, Password: "p"},
	} {
		all, err := Addresses([]string{s}, 9)
		require.NoError(t, err)
		assert.Equal(t, []Address{want}, all)
	}
	for _, s := range []string{"", ",", "26379", "h:", "h:0", "h:263790", "h:x", "a:1:2", "a;b", "[::1", "redis://", "http://h",
		"redis://:hunter2@h/3", "redis://:hunter2%@h", "u:hunter2@h:1", "redis://:hunter2@h?db=1", "h:1,Password=hunter2", "redis://h?password=hunter2"} {
		_, err := Addresses([]string{s}, 9)
		require.Error(t, err, s)
		assert.NotContains(t, err.Error(), "hunter2")
	}
}

func TestListenAddress(t *testing.T) {
	for s, want := range map[string]string{"80": "127.0.0.1:80", ":80": ":80", "*:80": ":80", "[::]:0": "[::]:0", "h:1": "h:1"} {
		a, err := ListenAddress(s)
		require.NoError(t, err)
		assert.Equal(t, want, a.String())
	}
	for _, s := range []string{"", "h", "h:", "70000", "::1"} {
		_, err := ListenAddress(s)
		assert.Error(t, err, s)
	}
}

func TestLines(t *testing.T) {
	var got []string
	for n, line := range Lines("\ufeff# don't edit\r\n\ufeffa 'b c' # it's \r\nd \"") {
		words, ok := Words(line)
		got = append(got, fmt.Sprintf("%d %q %t", n, words, ok))
	}
	assert.Equal(t, []string{"1 [] true", `2 ["a" "b c"] true`, "3 [] false"}, got)
}

func TestCutFlag(t *testing.T) {
	for arg, want := range map[string]string{"--Hold=a=B": "hold a=B true", "--hold": "hold  false", "hold=1": "  false", "--pass a=b": "  false"} {
		name, value, has := CutFlag(arg)
		assert.Equal(t, want, fmt.Sprintf("%s %s %t", name, value, has))
	}
}

func TestDecode(t *testing.T) {
	for content, want := range map[string]string{
		"":                       "",
		"a":                      "a",
		"\ufeffa\n\ufeffb":       "a\nb",
		"\ufeffcaf\xe9 \ufeff":   "caf\xe9 \ufeff",
		"\xff\xfe\xe9\x00\n\x00": "é\n",
		"\xfe\xff\x00\xe9\x00\n": "é\n",
		"\xff\xfe\x0a\x04\n\x00": "\u040a\n",
		"\xff\xfea\x00":          "a",
	} {
		require.Equal(t, want, Decode(content), "%q", content)
	}
}

// A line that a shell appends to a UTF-16 file must not disappear into the comment before it.
func TestDecodeLeavesMixedEncodingsUnchanged(t *testing.T) {
	const comment = "\xff\xfe#\x00 \x00a\x00"
	for _, appended := range []string{"\nrequirepass secret\n", "requirepass secret\n", "odd", "port 26380", "port 2638\nh\x00z\x00"} {
		require.Equal(t, comment+appended, Decode(comment+appended))
		require.ErrorIs(t, CheckEncoding(comment+appended), ErrEncoding)
	}
	require.ErrorIs(t, CheckEncoding("hz 10\n#\x00\n\x00"), ErrEncoding, "PowerShell appends UTF-16 to any file")
	require.NoError(t, CheckEncoding(comment))
}
