package cluster

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: CL-8.
func TestChooseHelloSources(t *testing.T) {
	for name, test := range map[string]struct {
		nodes []HelloSource
		want  []int
	}{
		"different hosts":      {[]HelloSource{{IP: "a"}, {IP: "a"}, {IP: "b"}}, []int{0, 2}},
		"one host":             {[]HelloSource{{IP: "a"}, {IP: "a"}, {IP: "a"}}, []int{0, 1}},
		"working subscription": {[]HelloSource{{IP: "a"}, {IP: "b"}, {IP: "c", IsSubscribed: true}}, []int{2, 0}},
		"down":                 {[]HelloSource{{IP: "a", IsDown: true, IsSubscribed: true}, {IP: "b"}}, []int{1}},
	} {
		require.Equal(t, test.want, ChooseHelloSources(test.nodes), name)
	}
}
