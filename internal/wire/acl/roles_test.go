package acl

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// integration/versions sends such commands to Valkey 9.2's Sentinel too, whose replies are expected here.

func dryRun(t *testing.T, us *Users, user, request string) string {
	t.Helper()
	var args [][]byte
	for word := range strings.FieldsSeq(request) {
		args = append(args, []byte(word))
	}
	denied, err := us.DryRun(user, args)
	require.NoError(t, err)
	return denied
}

const rolesFile = "user u on nopass +role role=b,a,b\nrole a +ping\nrole b &c* (+publish &x)\n"

func withRoles(t *testing.T) *Users {
	us := fresh()
	require.NoError(t, us.Load("f", []byte(rolesFile)))
	return us
}

// Rule: K-6.4a.
func TestRolesAddPermissions(t *testing.T) {
	us := withRoles(t)
	require.Equal(t, []string{
		"role a resetchannels -@all +ping",
		"role b resetchannels &c* -@all (resetchannels &x -@all +publish)",
		"user default on nopass ~* &* +@all",
		"user u on nopass resetchannels -@all +role role=b,a",
	}, us.Lines())
	for _, request := range []string{"role", "ping", "publish x 1"} {
		require.Empty(t, dryRun(t, us, "u", request), request)
	}
	require.Contains(t, dryRun(t, us, "u", "publish c1 1"), "'c1' channel", "selectors do not combine")
	require.Contains(t, dryRun(t, us, "u", "info"), "'info' command")
	require.True(t, us.User("u").MayListen([]string{"c1", "x"}, nil))
	require.Nil(t, us.Authenticate([]byte("a"), nil))

	_, err := us.SetUser("u", []string{"-ping"})
	require.NoError(t, err)
	require.Empty(t, dryRun(t, us, "u", "ping"), "a user cannot deny what a role grants")
	require.NoError(t, us.SetRole("a", []string{"-ping", "+info|cpu"}))
	require.NotEmpty(t, dryRun(t, us, "u", "ping"))
	require.Empty(t, dryRun(t, us, "u", "info cpu"))
	require.False(t, us.User("u").ByCommandAlone(us.table.Must("info")))

	for _, rule := range []string{"resetroles", "reset", "role=b"} {
		_, err = us.SetUser("u", []string{"ROLE=a", rule})
		require.NoError(t, err)
		require.NotEmpty(t, dryRun(t, us, "u", "info cpu"), rule)
	}
}

// Rule: K-6.4a.
func TestRoleErrorsChangeNothing(t *testing.T) {
	us := withRoles(t)
	before := us.Digest()
	for _, rule := range strings.Fields("on nopass >p reset role=b resetroles sanitize-payload") {
		require.EqualError(t, us.SetRole("a", []string{"+info", rule}), "Error in ACL SETROLE modifier '"+rule+"': Syntax error")
	}
	for name, want := range map[string]string{"": "empty", "a b": "printable", "é": "printable", "a,b": "commas", `a\b`: "backslashes"} {
		require.ErrorContains(t, us.SetRole(name, nil), want)
	}
	require.ErrorContains(t, us.SetRole("a", []string{"(+info"}), "Unmatched parenthesis")
	for rule, want := range map[string]error{
		"role=": ErrSyntax, "role=a,": ErrSyntax, "(role=a)": ErrSyntax, "role=A": ErrNoSuchRole, "role=" + strings.Repeat("a,", MaxRules) + "a": ErrTooMany,
	} {
		_, err := us.SetUser("u", []string{rule, "resetroles"})
		require.ErrorIs(t, err, want)
	}
	_, err := us.DelRole([]string{"none", "a"})
	require.EqualError(t, err, "Role 'a' is assigned to one or more users. Remove it from them first.")
	for text, want := range map[string]string{
		"user u role=a":  "f:1: The specified ACL role does not exist. ",
		"role":           "f:1: role line requires a role name. ",
		"role a,b":       "f:1: invalid role name 'a,b'",
		"role a\nrole a": "Duplicate role 'a' found on line 2",
		"role a on":      "f:1: Syntax error. ",
	} {
		require.ErrorContains(t, us.Load("f", []byte(text)), want)
	}
	require.Equal(t, before, us.Digest())
}

// Rule: K-6.4a.
func TestDigest(t *testing.T) {
	us := fresh()
	require.NoError(t, us.SetRole("a", nil))
	require.Equal(t, "6bb2cad0ad5ed5187d02da8811a200fe42bc84958c33bf581254bf0e58e75d85", us.Digest())
	deleted, err := us.DelRole([]string{"a", "a", "none"})
	require.NoError(t, err)
	require.Equal(t, 1, deleted)
	require.Equal(t, "19566a9119379147926cb177af97ea4c8cc6cd5ef252ae6e6a0c587ae174e731", us.Digest())
}

// Rule: K-6.4a.
func TestDeclaredRoles(t *testing.T) {
	declare := func(text string) (*Users, error) {
		var d Declarations
		for line := range strings.Lines(text) {
			if err := d.Add(strings.Fields(line)); err != nil {
				return nil, err
			}
		}
		us := fresh()
		_, err := us.Apply(&d)
		return us, err
	}
	us, err := declare(rolesFile)
	require.NoError(t, err)
	require.Equal(t, withRoles(t).Lines(), us.ConfLines())
	require.Empty(t, dryRun(t, us, "u", "ping"))
	for text, want := range map[string]string{
		"user u role=a": "role does not exist", "role a\nROLE a": "Duplicate role", "role a >secret": "'>***': Syntax error",
		"role a +nosuch": "Error loading ACL role 'a'", "role a,b": "commas", "role a (+ping": "Wrong format",
	} {
		_, err = declare(text)
		require.ErrorContains(t, err, want)
	}
}

// Rule: K-2.30, K-6.4a.
func TestAdoptRoles(t *testing.T) {
	us, from := withRoles(t), fresh()
	require.NoError(t, from.Load("f", []byte("role a +info\nrole new +client|id\nuser v role=new")))
	require.Contains(t, us.Adopt(from, []string{"v"}, []string{"a", "b"}), us.User("u"))
	require.Empty(t, dryRun(t, us, "u", "info"))
	require.NotEmpty(t, dryRun(t, us, "u", "publish x 1"), "a removed role grants nothing")
	require.Empty(t, dryRun(t, us, "v", "client id"))
	require.NoError(t, from.SetRole("new", []string{"-@all"}))
	require.Empty(t, dryRun(t, us, "v", "client id"), "it shares no role with from")

	us.Adopt(from, []string{"u"}, []string{"b"})
	require.Equal(t, []string{"a", "new"}, us.RoleNames())
}

// Rule: M-39.
func TestServerRulesIncludeRoles(t *testing.T) {
	var lines [][]string
	for line := range strings.Lines("user u on role=pops\nuser pops on role=pops,unblock\nuser none on role=pops resetroles\n" +
		"role pops ~* +blpop\nrole unblock +client|id (+client|unblock)\nport 0\n\n") {
		lines = append(lines, strings.Fields(line))
	}
	rules := ServerRules(lines)
	require.Len(t, rules, 3)
	require.Len(t, MissingForBlockingPops(rules["u"], ServerVersion{}), 2)
	require.Empty(t, MissingForBlockingPops(rules["pops"], ServerVersion{}))
	require.Empty(t, MissingForBlockingPops(rules["none"], ServerVersion{}))
}
