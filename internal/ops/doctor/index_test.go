package doctor

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestIndexFindsEverySpellingOfAnAddress(t *testing.T) {
	f := &Facts{Names: []Name{
		{Host: "a", Answers: [][]string{{"10.0.0.1", "fd00::1"}}},
		{Host: "alias", Answers: [][]string{{"10.0.0.1"}}},
		{Host: "b", Answers: [][]string{{"10.0.0.2"}}},
		{Host: "unknown", Failure: "no such host"},
	}}
	for _, address := range []string{"a:1", "alias:1", "10.0.0.1:1", "[fd00::1]:1", "a:2", "b:1", "unknown:1", "/run/socket"} {
		f.Instances = append(f.Instances, Instance{Address: address})
	}
	l := newLook(f)
	for _, wanted := range f.Instances {
		var want []int
		for k, i := range f.Instances {
			if l.same(i.Address, wanted.Address) {
				want = append(want, k)
			}
		}
		require.Equal(t, want, l.candidates(l.instancesAt, wanted.Address), wanted.Address)
	}
}
