package identity

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
)

func TestFormerMastersSetting(t *testing.T) {
	require.Empty(t, FormatFormerMasters(nil))
	require.Equal(t, "1;a:1,b:2", FormatFormerMasters([]string{"a:1", "b:2"}))
	for setting, want := range map[string][]conf.Endpoint{
		"":          nil,
		"a:1":       nil,
		"2;a:1":     nil,
		"1;a:1,b:2": {{Host: "a", Port: 1}, {Host: "b", Port: 2}},
	} {
		require.Equal(t, want, ParseFormerMasters(setting), setting)
	}
}
