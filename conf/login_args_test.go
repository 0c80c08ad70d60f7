package conf

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: C-62, B-113.
func TestAuthArgs(t *testing.T) {
	password, user := NewSecret("pw"), new("user")
	state := State{SecretFiles: SecretFiles{{Setting: AuthPassFile, Name: "filed", Values: []Secret{NewSecret("file")}}}}
	for _, tc := range []struct {
		name      string
		got, want []string
	}{
		{"peer without a password", Login{User: "user"}.AuthArgs(), nil},
		{"peer with a password", Login{Password: password}.AuthArgs(), []string{"pw"}},
		{"peer with a user", Login{"user", password}.AuthArgs(), []string{"user", "pw"}},
		{"server without a password", state.ServerAuthArgs("m", &Options{AuthUser: user}), nil},
		{"server with an empty password", state.ServerAuthArgs("m", &Options{AuthPass: &Secret{}}), []string{""}},
		{"server with a user", state.ServerAuthArgs("m", &Options{AuthUser: user, AuthPass: &password}), []string{"user", "pw"}},
		{"server with a file", state.ServerAuthArgs("filed", &Options{AuthPass: &password}), []string{"file"}},
	} {
		require.Equal(t, tc.want, tc.got, tc.name)
	}
}
