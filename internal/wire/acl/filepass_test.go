package acl

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: C-160.
func TestFilePasswords(t *testing.T) {
	us := fresh()
	us.SetFilePasswords(DefaultUser, []string{"a", "b"})
	us.SetFilePasswords("later", []string{"a"})
	check := func() {
		t.Helper()
		for password, want := range map[string]bool{"a": true, "b": true, "p": false, "": false} {
			require.Equal(t, want, us.Authenticate([]byte(DefaultUser), []byte(password)) != nil, password)
		}
		require.NotNil(t, us.Authenticate([]byte("later"), []byte("a")))
		saved := strings.Join(append(us.Lines(), us.ConfLines()...), "\n")
		require.NotContains(t, saved, "#")
		require.NotContains(t, saved, "nopass")
	}
	_, err := us.SetUser("later", []string{"reset", "on"})
	require.NoError(t, err)
	check()
	for _, rule := range []string{">p", "<a", "#" + hashP, "NOPASS", "resetpass"} {
		_, err := us.SetUser(DefaultUser, []string{rule})
		require.ErrorContains(t, err, "password file", rule)
	}
	for _, file := range []string{"user later on nopass", "user default on >p\nuser later on"} {
		require.NoError(t, us.Load("users.acl", []byte(file)))
		check()
	}
}
