package cli

import (
	"cmp"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"gosentinel/conf"
	"gosentinel/internal/survey"
	"gosentinel/internal/sys/secretfile"
	"gosentinel/internal/wire/acl"
	"gosentinel/internal/wire/command"
)

// passwordVariable is the environment variable that holds the password for the Sentinels.
const passwordVariable = "REDISCLI_AUTH"

// readPasswordFile returns the first password in a file, and warns if it looks unintended.
// setting is the flag or setting that names the file.
//
// Rule: C-162.
func readPasswordFile(c *cobra.Command, setting, path string) (string, error) {
	values, err := secretfile.Read(setting, path)
	if err != nil {
		return "", err
	}
	return firstPassword(c, conf.SecretFile{Setting: setting, Path: path, Values: values}), nil
}

// firstPassword returns the password to send from a file that has at least one.
func firstPassword(c *cobra.Command, file conf.SecretFile) string {
	warning := file.Warning()
	if warning != "" {
		c.PrintErrln("Warning: " + printable(warning) + ".")
	}
	return file.Values[0].Reveal()
}

// configPassword returns the password that the file of --config has for the user, or "".
//
// Rule: O-61.
func (r *reach) configPassword(c *cobra.Command) string {
	state := r.configState
	user := cmp.Or(r.user, "default")
	file := state.SecretFiles.Find(conf.UserPassFile, user)
	inline := ""
	switch {
	case user == "default":
		file = state.SecretFiles.Find(conf.RequirePassFile, "")
		inline = r.requirePass.Reveal()
	case file == nil && user == state.SentinelUser:
		file = state.SecretFiles.Find(conf.SentinelPassFile, "")
		inline = state.SentinelPass.Reveal()
	}
	if file != nil && len(file.Values) > 0 {
		return firstPassword(c, *file)
	}
	hasVariable := os.Getenv(passwordVariable) != ""
	if file != nil && !hasVariable {
		// Loading the configuration does not keep the cause, so read the file again.
		password, err := readPasswordFile(c, file.String(), file.Path)
		if err == nil {
			return password
		}
		c.PrintErrln("Warning: cannot read the password of user " + printable(user+": "+err.Error()) + ".")
	}
	if inline != "" || hasVariable {
		return inline
	}
	return state.DefaultPassword() // the user may share it
}

// currentRequirePass returns the default user's inline password. ACL SETUSER leaves requirepass outdated,
// and saves only hashes, so it prefers sentinel-pass if the file has the hash of that.
//
// Rule: O-61.
func currentRequirePass(cfg *conf.Config) conf.Secret {
	users := acl.New(command.NewTable(), false)
	_, err := users.Apply(cfg.Users)
	user, peerPassword := users.User(acl.DefaultUser), cfg.State.SentinelPass
	if err == nil && !user.NoPass() && user.Accepts([]byte(peerPassword.Reveal())) {
		return peerPassword
	}
	return cfg.State.RequirePass
}

// withLoginAdvice explains a failed login if --config was expected to provide the password.
func (r *reach) withLoginAdvice(err error) error {
	code := survey.Code(err)
	if r.configState == nil || code != "NOAUTH" && code != "WRONGPASS" {
		return err
	}
	var users []string
	for _, file := range r.configState.SecretFiles {
		if file.Setting != conf.UserPassFile {
			continue
		}
		if file.Name == r.user {
			return err
		}
		users = append(users, file.Name)
	}
	if len(users) == 0 {
		return err
	}
	return fmt.Errorf("%w; %s has password files for --user %s", err, r.config, strings.Join(users, ", "))
}
