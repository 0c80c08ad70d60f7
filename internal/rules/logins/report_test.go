package logins

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

const (
	first  = "K3J5QW7ZP2M4XN6BVC2DLRT7YA0F19C2AB"
	second = "ZP2M4XN6BVC2DLRT7YAK3J5QW7C2AB0F19"
)

// Rule: P-151.
func TestTagSaysNothingAboutAChosenPassword(t *testing.T) {
	for _, password := range []string{"hunter2", "CORRECTHORSEBATTERYSTAPLES", "CORRECTHORSEBATTERYSTAPLESANDMORES", "CORRECTHORSE-BATTERYSTAPLE12345678", first + "0"} {
		require.Equal(t, TagOf("app", ""), TagOf("app", password), password)
	}
	require.NotEqual(t, TagOf("app", first), TagOf("app", second))
	require.NotEqual(t, TagOf("app", ""), TagOf("billing", ""))
}

// Rule: P-151.
func TestJudge(t *testing.T) {
	of := func(user string, passwords ...string) Report {
		var tags []Tag
		for _, password := range passwords {
			tags = append(tags, TagOf(user, password))
		}
		return NewReport(tags)
	}
	for name, tc := range map[string]struct {
		report       Report
		current, old string
		want         Verdict
	}{
		"the old password":            {of("app", first), second, first, Used},
		"both":                        {of("app", second, first), second, first, Used},
		"the new password":            {of("app", second), second, first, Unused},
		"another user":                {of("billing", first, "old"), second, first, Unused},
		"a chosen old password":       {of("app", "old"), second, "old", Used},
		"moved from a chosen one":     {of("app", second), second, "old", Unused},
		"moved to a chosen one":       {of("app", "new"), "new", first, Unused},
		"two chosen ones":             {of("app", "new"), "new", "old", Unknown},
		"two chosen ones, no clients": {of("billing", "new"), "new", "old", Unused},
		"no report":                   {"", second, first, Unknown},
		"a later format":              {"2." + Report(TagOf("app", first)), second, first, Unknown},
	} {
		require.Equal(t, tc.want, tc.report.Judge("app", tc.current, []string{tc.old}), name)
	}
}

// Rule: P-151.
func TestReportIsBounded(t *testing.T) {
	var tags []Tag
	for k := range 1000 {
		tags = append(tags, TagOf(strconv.Itoa(k), first))
	}
	require.Equal(t, Unused, NewReport(tags[:MaxTags]).Judge("app", second, []string{first}))
	require.Equal(t, Unknown, NewReport(tags[:MaxTags+1]).Judge("app", second, []string{first}))
	require.Less(t, len(NewReport(tags)), 1100)
}
