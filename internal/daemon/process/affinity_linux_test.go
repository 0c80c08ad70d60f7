package process

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCPUList(t *testing.T) {
	for list, want := range map[string][]int{
		"0":          {0},
		"0,2":        {0, 2},
		"1-3":        {1, 2, 3},
		"0-7:3,9":    {0, 3, 6, 9},
		"1023":       {1023},
		"":           nil,
		"a":          nil,
		"3-1":        nil,
		"-1":         nil,
		"1,":         nil,
		"0-3:0":      nil,
		"1:2":        nil,
		"1024":       nil,
		"0-99999999": nil,
	} {
		set, ok := parseCPUList(list)
		require.Equalf(t, want != nil, ok, "%q", list)
		require.Equalf(t, len(want), set.Count(), "%q", list)
		for _, cpu := range want {
			require.Truef(t, set.IsSet(cpu), "%q: %d", list, cpu)
		}
	}
}
