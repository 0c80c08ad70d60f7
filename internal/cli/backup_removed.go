package cli

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"gosentinel/internal/ops/admin"
	"gosentinel/internal/ops/bootstrap"
	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/survey"
	"gosentinel/internal/sys/readlimit"
)

// refuseRemovedHost keeps the backup timer of a removed host from copying the group's data. That host's profile
// still has a valid password of admin, but the removal has changed that of its supervisor.
//
// Rule: M-132.
func refuseRemovedHost(ctx context.Context, c *cobra.Command, login survey.Options, sentinels []string, group string) error {
	profile, _ := findProfile(c, bootstrap.ConfigRoot) // the command has already applied it
	files := hostplan.Files{}
	for _, name := range []string{"supervisor.conf", "server.pass"} {
		files[name], _ = readlimit.File(filepath.Join(filepath.Dir(profile), name), maxProfileSize) // most profiles have none
	}
	passwords, options := hostplan.Passwords(files["server.pass"]), hostplan.Directives(files["supervisor.conf"])
	isFromInit := slices.Contains(options, "user server") && slices.Contains(options, "pass-file server.pass")
	if profile == "" || !isFromInit || len(passwords) == 0 {
		return nil
	}
	login.User, login.Password = "server", passwords[0].Reveal()
	asker := survey.New(login)
	defer asker.Close()
	rejections, replies := 0, 0
	for _, err := range admin.Concurrently(sentinels, func(address string) error {
		_, err := asker.Ask(ctx, address, "PING")
		return err
	}) {
		if err == nil || survey.Code(err) != "" {
			replies++
		}
		if survey.Code(err) == "WRONGPASS" {
			rejections++
		}
	}
	if 2*rejections <= replies {
		return nil
	}
	return fmt.Errorf("most Sentinels reject this host's server.pass, so it has been removed from %s and gets no backup; erase it, or add it again with init --add", group)
}
