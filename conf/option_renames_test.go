package conf

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRenamedCommands(t *testing.T) {
	for name, tc := range map[string]struct {
		renames []Rename
		want    map[string]string
	}{
		"none":          {},
		"any case":      {[]Rename{{"config", "Cfg"}, {"INFO", "i"}}, map[string]string{"CONFIG": "Cfg", "INFO": "i"}},
		"renamed twice": {[]Rename{{"config", "a"}, {"CONFIG", "b"}}, map[string]string{"CONFIG": "a"}},
	} {
		o := Options{Renames: tc.renames}
		require.Equal(t, tc.want, o.RenamedCommands(), name)
	}
}
