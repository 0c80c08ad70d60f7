package escape

import (
	"testing"
	"time"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
)

// Rule: O-26a.
func TestEncode(t *testing.T) {
	for raw, want := range map[string]string{
		"":                    "",
		"café 缓存 \ufffd":      "café 缓存 \ufffd",
		`a\b\\ \x41 \xE9 \xe`: `a\b\\ \x41 \xE9 \xe`,
		"caf\xe9":             `caf\xe9`,
		`caf\xe9`:             `caf\x5cxe9`,
		`caf\x5cxe9`:          `caf\x5cx5cxe9`,
		"\\\xe9":              `\\xe9`,
		"\xe7\xbc":            `\xe7\xbc`,
		"\xed\xa0\x80":        `\xed\xa0\x80`,
	} {
		require.Equal(t, want, Encode(raw))
		require.Equal(t, raw, Decode(want))
	}
}

// Every string of up to six bytes that matter to the notation survives a round
// trip, so no two of them collide.
//
// Rule: O-26a.
func TestEncodeIsReversible(t *testing.T) {
	var extend func(s string)
	extend = func(s string) {
		if e := Encode(s); !utf8.ValidString(e) || Decode(e) != s {
			t.Fatalf("%q is encoded as %q and decoded as %q", s, e, Decode(e))
		}
		for i := 0; i < 7 && len(s) < 6; i++ {
			extend(s + "\\x5c3\xc3\xa9"[i:i+1])
		}
	}
	extend("")
}

// Rule: O-26a.
func TestJSON(t *testing.T) {
	type inner struct{ Name string }
	type document struct {
		inner
		Pointer     *inner
		List, Empty []string
		Absent      []string
		Map         map[string]any
		Time        time.Time
	}
	build := func() document {
		return document{
			inner{"a\xff"}, &inner{`a\xff`}, []string{"a\xfe"}, []string{}, nil,
			map[string]any{"k\xff": "v\xff", "k\xfe": nil}, time.Unix(1, 0).UTC(),
		}
	}
	in := build()
	data, err := Marshal(&in)
	require.NoError(t, err)
	require.JSONEq(t, `{"Name":"a\\xff","Pointer":{"Name":"a\\x5cxff"},"List":["a\\xfe"],"Empty":[],"Absent":null,
		"Map":{"k\\xff":"v\\xff","k\\xfe":null},"Time":"1970-01-01T00:00:01Z"}`, string(data))
	require.Equal(t, build(), in, "Marshal must not modify its argument")
	var out document
	require.NoError(t, Unmarshal(data, &out))
	require.Equal(t, in, out)
}
