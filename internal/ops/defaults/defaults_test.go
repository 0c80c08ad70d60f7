package defaults

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func directory(file, text, template string) Directory {
	return Directory{Name: "m", HostPath: "/etc/m", Files: map[string]string{file: text}, Templates: map[string]string{file: template}}
}

// Rule: M-51.
func TestSettings(t *testing.T) {
	table := []Change{
		{Edition: 10, File: "f", Key: "added"},
		{Edition: 10, File: "f", Key: "changed", Old: "1"},
		{Edition: 10, File: "f", Key: "withdrawn", Old: "1"},
		{Edition: 10, File: "f", Key: "user new"},
	}
	for text, want := range map[string]string{
		"changed 1\nwithdrawn 1\n":                       "changed 2\nadded 2\nuser new on\n",
		"CHANGED \"1\" \r\n Added 7\nuser new off":       "changed 2\n Added 7\nuser new off",
		"changed 3\nwithdrawn 3\nuser New on\n":          "changed 3\nwithdrawn 3\nuser New on\nadded 2\nuser new on\n",
		"withdrawn 1\nwithdrawn 1\naclfile /etc/m/acl\n": "withdrawn 1\nwithdrawn 1\naclfile /etc/m/acl\nadded 2\n",
		"include /opt/x.conf\n":                          "added 2\ninclude /opt/x.conf\n",
		"include /etc/m/l*.conf\n":                       "user new on\ninclude /etc/m/l*.conf\n",
		"# Defaults edition 10.\nchanged 1\nwithdrawn 1": "# Defaults edition 10.\nchanged 1\nwithdrawn 1",
	} {
		d := directory("f", text, "added 2\nchanged 2\nuser new on\n")
		d.Own = map[string]string{"local.conf": "include /etc/m/local.conf\nadded 5"}
		result := d.supply(table)
		require.Equal(t, want, result.Files["f"], text)
		for _, s := range result.Supplied {
			require.False(t, s.IsIn(text), s)
			require.True(t, s.IsIn(want), s)
		}
	}
}

// Rule: M-51.
func TestUsers(t *testing.T) {
	const template = "user app on ~* +@all -@dangerous +info +client|list\nuser replica on resetchannels &a +ping +sync\nuser default off ~* +@all"
	table := []Change{
		{Edition: 9, File: "f", Key: "user app", Grant: "+client|list"},
		{Edition: 9, File: "f", Key: "user replica", Grant: "+sync"},
		{Edition: 9, File: "f", Key: "user default", Grant: "~* +@all"},
	}
	for _, c := range []struct {
		line, gains string
		warns       bool
	}{
		{"user app on ~* +@all -@dangerous +info", " +client|list", false},
		{"USER app ON allkeys +@ALL -@dangerous +info +keys >secret", " +client|list", false},
		{"user app on ~* +@all", "", false},
		{"user app on ~* +@all -@dangerous +info +client", "", false},
		{"user app on ~* +@all -@dangerous +info -client|list", "", true},
		{"user app on ~* +@all -@dangerous +info -@blocking", "", true},
		{"user app on ~app:* +@all -@dangerous +info", "", true},
		{"user app on ~* +@read -@dangerous +info", "", true},
		{"user app on ~* +@all -@dangerous", "", true},
		{"user app off ~* +@all -@dangerous +info", "", false},
		{"user replica on &* +ping", " +sync", false},
		{"user replica on &a resetchannels +ping", "", true},
		{"user default off", " ~* +@all", false},
		{"user default on >secret", "", true},
		{"user replica on resetchannels &a +ping\n# Defaults edition 9.", "", true},
		{"user app on ~* +@all -@dangerous +info\n# Defaults edition 9.", "", false},
	} {
		result := directory("f", "\n"+c.line, template).supply(table)
		require.Equal(t, "\n"+c.line+c.gains, result.Files["f"])
		withheld := strings.Join(result.Withheld, "\n")
		require.Equal(t, c.warns, strings.Contains(withheld, "f:2: user "), c.line)
		require.NotContains(t, withheld, "secret")
	}
	commented := directory("f", "user default off #abc # for the log", template).supply(table)
	require.Equal(t, "user default off #abc ~* +@all", commented.Files["f"])
	result := directory("f", "include /etc/m/users.conf", template).supply(table)
	require.Equal(t, "include /etc/m/users.conf", result.Files["f"])
	require.Len(t, result.Withheld, 2, "the group needs replica and default")
}

// The files do not show whether config set has turned synchronous mode off or raised the timeout,
// or whether the operator has added this line and deleted it again.
//
// Rule: M-51.
func TestFastFailoverIsNeverSupplied(t *testing.T) {
	const old = "sentinel monitor m a 1 2\nsentinel down-after-milliseconds m 5000\n#gosentinel sync-replicas m 1\n"
	require.Equal(t, old, directory("sentinel.conf", old, old+"#gosentinel unreachable-after m 1s\n").Supply().Files["sentinel.conf"])
}

// Rule: M-51.
func TestConditionsOfASuppliedLine(t *testing.T) {
	const (
		added = "#gosentinel refuse-when-isolated app yes\n"
		old   = "#gosentinel proxy app master m\n"
	)
	for text, isAdded := range map[string]bool{
		old:                                 true,
		strings.Replace(old, "#", "# #", 1): false,
		old + "#gosentinel proxy app master other\n": false,
		old + "# " + added:                           false,
		old + "# No Sentinel command is large.\n":    false,
	} {
		got := directory("sentinel.conf", text, old+added).Supply().Files["sentinel.conf"]
		require.Equal(t, isAdded, strings.Contains(got, "\n"+added), text)
		require.Equal(t, isAdded, got != text, text)
	}
}

// Rule: M-51.
func TestLineThatNamesTheGroupFollowsItsDeclaration(t *testing.T) {
	const old, added = "include /opt/x\nsentinel monitor m a 1 2\n", "#gosentinel wait-for-master m yes\n"
	require.Equal(t, old+added, directory("sentinel.conf", old, old+added).Supply().Files["sentinel.conf"])
}
