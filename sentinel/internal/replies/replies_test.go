package replies

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/membership"
)

func TestInfoMaster(t *testing.T) {
	for status, m := range map[string]InfoMaster{"ok": {}, "sdown": {IsSDown: true}, "odown": {IsSDown: true, IsODown: true}} {
		m.Index, m.Name, m.Host, m.Port, m.Replicas, m.Sentinels = 1, "mm", "::1", 6379, 2, 3
		require.Equal(t, "master1:name=mm,status="+status+",address=::1:6379,slaves=2,sentinels=3\r\n", string(m.Append(nil)))
	}
}

func TestBulk(t *testing.T) {
	for content, want := range map[string]string{"": "x$0\r\n\r\n", "0123456789": "x$10\r\n0123456789\r\n"} {
		require.Equal(t, want, string(EndBulk(append(StartBulk([]byte("x")), content...), 1)))
	}
}

func TestOptionalFieldsOfARegistration(t *testing.T) {
	const required = 18
	for _, tc := range []struct {
		r    Registration
		want []string
	}{
		{Registration{}, nil},
		{Registration{FinalOffset: "7", MasterLimit: 9}, []string{"final-offset", "7", "master-maxmemory", "9"}},
		{Registration{Share: membership.GroupShare{Smallest: 8}}, []string{"smallest-share", "8"}},
		{Registration{Share: membership.GroupShare{Smallest: 8, IsComplete: true}}, []string{"smallest-share", "8", "all-shares", "yes"}},
		{Registration{Standing: membership.Named}, []string{"standing", "named", "master-id", ""}},
	} {
		var got []string
		for _, v := range tc.r.Reply().Elems[required:] {
			got = append(got, v.Str)
		}
		require.Equal(t, tc.want, got)
	}
}
