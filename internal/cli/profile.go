package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"gosentinel/internal/ops/bootstrap"
	"gosentinel/internal/sys/readlimit"
	"gosentinel/internal/wire/certname"
	"gosentinel/internal/wire/syntax"
)

const (
	profileVariable = "GOSENTINEL_PROFILE"
	profileVersion  = "1"
	maxProfileSize  = 64 << 10
	// profilePort is the port of an address that has none.
	profilePort = 26379
)

var (
	// profilePaths are the options whose relative paths start at the profile's directory.
	profilePaths = []string{"socket", "pass-file", "cacert", "cacertdir", "cert", "key", "instance-pass-file", "requirepass-file", "masterauth-file"}
	// profileOptions are the flags that a profile can set. None of them confirms or forces an action.
	profileOptions = append([]string{"sentinel", "user", "tls", "sni", "tls-expected-peer-name", "tls-verify-hostnames", "instance-user", "probe", "master", "http", "stop-timeout", "journal", "journal-size", "user-pass-file"}, profilePaths...)
	addressFlags   = []string{"host", "port", "socket", "sentinel", "uri", "config", "probe"}
	passwordFlags  = []string{"pass", "pass-file", "askpass"}
	lineEnds       = strings.NewReplacer("\r\n", "\n", "\r", "\n")
)

func registerProfile(c *cobra.Command) {
	c.Flags().String("profile", "", "read default options from this `file` or group, or none (default: "+profileVariable+", or the one that 'init' wrote for this host)")
}

// applyProfile sets the flags of c that the command line has left out, and returns the values of verify-names.
//
// Rule: M-22.
func applyProfile(c *cobra.Command) (names []string, _ error) {
	path, err := findProfile(c, bootstrap.ConfigRoot)
	if path == "" {
		return nil, err
	}
	text, err := readlimit.File(path, maxProfileSize)
	if err != nil {
		return nil, fmt.Errorf("cannot read the profile: %w", err)
	}
	if err := syntax.CheckEncoding(text); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	// This is decided first, because setting a flag marks it as given.
	wanted := slices.DeleteFunc(slices.Clone(profileOptions), func(name string) bool { return !takesFromProfile(c, name) })
	for number, line := range syntax.Lines(lineEnds.Replace(syntax.Decode(string(text)))) {
		names = append(names, certname.CommentedMembers(line)...)
		name, value, err := parseProfileLine(line, filepath.Dir(path))
		if err == nil && slices.Contains(wanted, name) {
			err = c.Flags().Set(name, value)
		}
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", path, number, err)
		}
	}
	return names, nil
}

func takesFromProfile(c *cobra.Command, name string) bool {
	given := c.Flags().Changed
	hasURLLogin := given("uri") && strings.Contains(c.Flag("uri").Value.String(), "@") ||
		given("sentinel") && strings.Contains(c.Flag("sentinel").Value.String(), "@")
	switch {
	case c.Flags().Lookup(name) == nil || given(name):
		return false
	case slices.Contains(addressFlags, name):
		return !slices.ContainsFunc(addressFlags, given)
	case name == "user":
		return !hasURLLogin
	case name == "pass-file": // it belongs to the profile's user
		return !hasURLLogin && !given("user") && !slices.ContainsFunc(passwordFlags, given)
	case name == "instance-pass-file":
		return !given("instance-user")
	case name == "key":
		return !given("cert")
	case name == "master": // elsewhere it would filter the output
		return c.Name() == "server"
	}
	return true
}

// parseProfileLine returns no name for a blank line or a comment. Its errors do not quote the
// line, because the file may be a password file that was given by mistake.
func parseProfileLine(line, dir string) (name, value string, err error) {
	words, balanced := syntax.Words(line)
	switch {
	case !balanced:
		return "", "", errors.New("unbalanced quotes")
	case len(words) == 0:
		return "", "", nil
	case len(words) == 1:
		return "", "", errors.New("expected an option and its value, separated by a space")
	}
	name, value = strings.ToLower(strings.TrimPrefix(words[0], "--")), strings.Join(words[1:], ",")
	user, file, isPair := strings.Cut(value, "=")
	switch {
	case name == "version" && value != profileVersion:
		return "", "", errors.New("this gosentinel reads only version " + profileVersion + " of the profile format")
	case name != "version" && !slices.Contains(profileOptions, name):
		return "", "", errors.New("unknown option; a profile can set " + strings.Join(profileOptions, ", "))
	case len(words) > 2 && name != "sentinel" && name != "probe":
		return "", "", errors.New(name + " takes one value; put quotes around a value with spaces")
	case slices.Contains(profilePaths, name) && !filepath.IsAbs(value):
		value = filepath.Join(dir, value)
	case name == "user-pass-file" && isPair && !filepath.IsAbs(file):
		value = user + "=" + filepath.Join(dir, file)
	}
	return name, value, nil
}

// findProfile returns the profile's path, or "". A profile that the user has not named is ignored
// when the command line has an address of another group, so that its password is not sent there.
func findProfile(c *cobra.Command, systemDir string) (string, error) {
	named := cmp.Or(c.Flag("profile").Value.String(), os.Getenv(profileVariable))
	switch {
	case strings.EqualFold(named, "none"):
		return "", nil
	case named != "":
		return namedProfile(named, systemDir), nil
	case slices.ContainsFunc(addressFlags, c.Flags().Changed):
		return cmp.Or(profileOfConfig(c, systemDir), profileOfSentinels(c, systemDir)), nil
	}
	personal := personalProfile()
	if personal != "" {
		return personal, nil
	}
	found, denied := hostProfiles(systemDir)
	group, _, _ := strings.Cut(c.Flags().Arg(0), "/") // a shard's name starts with its cluster's
	for _, path := range found {
		if filepath.Base(filepath.Dir(path)) == group {
			return path, nil
		}
	}
	for _, path := range denied {
		c.PrintErrln(printable("Warning: cannot read the profile " + path + "; run the command with sudo."))
	}
	if len(found) > 1 {
		groups := make([]string, len(found))
		for k, path := range found {
			groups[k] = filepath.Base(filepath.Dir(path))
		}
		return "", fmt.Errorf("this host has the groups %s, and the command names none of them; choose one with --profile NAME", strings.Join(groups, ", "))
	}
	return cmp.Or(found...), nil
}

// namedProfile accepts the name of one of this host's groups, unless a file has that name.
func namedProfile(named, systemDir string) string {
	file, err := os.Stat(named)
	if (err == nil && !file.IsDir()) || filepath.Base(named) != named {
		return named
	}
	ofGroup := filepath.Join(systemDir, named, "profile")
	_, err = os.Stat(ofGroup)
	if errors.Is(err, fs.ErrNotExist) {
		return named
	}
	return ofGroup
}

// personalProfile returns the profile in the user's configuration directory, or "".
func personalProfile() string {
	home, err := os.UserConfigDir()
	if err != nil {
		return ""
	}
	path := filepath.Join(home, "gosentinel", "profile")
	_, err = os.Stat(path)
	if err != nil {
		return ""
	}
	return path
}

// hostProfiles returns the profiles of this host's groups, and those that the user may not read.
func hostProfiles(systemDir string) (found, denied []string) {
	groups, _ := os.ReadDir(systemDir) // most hosts have no such directory
	for _, group := range groups {
		path := filepath.Join(systemDir, group.Name(), "profile")
		_, err := os.Stat(path)
		if err == nil {
			found = append(found, path)
		}
		if errors.Is(err, fs.ErrPermission) && bootstrap.HasRun(group.Name()) {
			denied = append(denied, path)
		}
	}
	return found, denied
}

// profileOfSentinels returns the profile that lists every address of --sentinel, or "". A URL or
// another address option shows that the user describes the connection without a profile.
func profileOfSentinels(c *cobra.Command, systemDir string) string {
	words, _ := c.Flags().GetStringArray("sentinel") // nil if the command has no such list
	wanted, err := syntax.Addresses(words, profilePort)
	if err != nil || !slices.Equal(givenAddressFlags(c), []string{"sentinel"}) {
		return ""
	}
	found, _ := hostProfiles(systemDir)
	for _, path := range append([]string{personalProfile()}, found...) {
		listed := listedSentinels(path)
		if !slices.ContainsFunc(wanted, func(a syntax.Address) bool { return a.URL || !slices.Contains(listed, a.String()) }) {
			return path
		}
	}
	return ""
}

// listedSentinels returns a profile's addresses. It ignores errors, because the user has not asked for this profile.
func listedSentinels(path string) (listed []string) {
	text, _ := readlimit.File(path, maxProfileSize)
	for _, line := range syntax.Lines(lineEnds.Replace(syntax.Decode(string(text)))) {
		name, value, _ := parseProfileLine(line, "")
		if name != "sentinel" {
			continue
		}
		addresses, _ := syntax.Addresses([]string{value}, profilePort)
		for _, a := range addresses {
			listed = append(listed, a.String())
		}
	}
	return listed
}

func givenAddressFlags(c *cobra.Command) []string {
	return slices.DeleteFunc(slices.Clone(addressFlags), func(name string) bool { return !c.Flags().Changed(name) })
}

// profileOfConfig returns the profile of the group whose installed sentinel.conf is the command
// line's only address, or "". That file has several users, so it does not determine a login.
func profileOfConfig(c *cobra.Command, systemDir string) string {
	if !slices.Equal(givenAddressFlags(c), []string{"config"}) {
		return ""
	}
	config, err := filepath.Abs(c.Flag("config").Value.String())
	groupDir := filepath.Join(systemDir, filepath.Base(filepath.Dir(config)))
	if err != nil || config != filepath.Join(groupDir, "sentinel.conf") {
		return ""
	}
	profile := filepath.Join(groupDir, "profile")
	_, err = os.Stat(profile)
	if err != nil {
		return ""
	}
	return profile
}
