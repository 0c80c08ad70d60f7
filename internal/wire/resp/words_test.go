package resp

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: C-7, C-11, C-12, C-13, C-14, C-15, C-16, C-17.
func TestAppendWords(t *testing.T) {
	for _, tc := range []struct {
		line string
		want []string // nil = unbalanced
	}{
		{"x", []string{"x"}},
		{"a  b\tc\vd \ve", []string{"a", "b", "c\vd", "e"}},
		{`log"level"`, []string{"loglevel"}},
		{`a"b c" d`, []string{"ab c", "d"}},
		{`a'b c'`, []string{"ab c"}},
		{`a"b"c`, nil},
		{`a "b`, nil},
		{`"a""b"`, nil},
		{"\"a\"\vb", []string{"a", "b"}},
		{`"a`, nil},
		{`'a`, nil},
		{`a"`, nil},
		{`"a\"`, nil},
		{`"\x41\x4a\x4A\xff"`, []string{"AJJ\xff"}},
		{`"\n\r\t\b\a"`, []string{"\n\r\t\b\a"}},
		{`"\"\\\q\xZZ\x4"`, []string{`"\qxZZx4`}},
		{`'a\'b\n\"'`, []string{`a'b\n\"`}},
		{`'a\\'`, nil},
		{`'a\`, nil},
		{`a\"b"`, []string{`a\b`}},
		{`a\nb`, []string{`a\nb`}},
		{`"" ''`, []string{"", ""}},
		{"\x80\xff", []string{"\x80\xff"}},
	} {
		words, ok := AppendWords(nil, tc.line)
		require.Equal(t, tc.want != nil, ok, tc.line)
		require.Equal(t, tc.want, words, tc.line)
	}
	words, ok := AppendWords(nil, " \t\v\f\r\n")
	require.True(t, ok)
	require.Empty(t, words)
}

// Rule: C-100.
func TestQuote(t *testing.T) {
	all := make([]byte, 256)
	for i := range all {
		all[i] = byte(i)
	}
	words, ok := AppendWords(nil, Quote(string(all)))
	require.True(t, ok)
	require.Equal(t, []string{string(all)}, words)
	require.Equal(t, `"\\\"\n\r\t\a\b\x00\x7f\xff az~"`, Quote("\\\"\n\r\t\a\b\x00\x7f\xff az~"))
}
