package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/ops/admin"
	"gosentinel/internal/ops/settings"
)

func (w *world) config() *cobra.Command {
	return parentCommand(&cobra.Command{
		Use:   "config get|set|diff",
		Short: "Show, change or compare settings on all Sentinels",
		Long: "Each Sentinel has its own copy of a master's options, and SENTINEL SET changes\n" +
			"only one of them. These subcommands work on all Sentinels of the group.",
		Example: "  gosentinel config get mymaster\n  gosentinel config set mymaster down-after 5s\n  gosentinel config diff",
	}, w.configGet(), w.configSet(), w.configDiff())
}

func (w *world) configGet() *cobra.Command {
	var global bool
	c := &cobra.Command{
		Use:   "get [MASTER|CLUSTER|--global [OPTION...]]",
		Short: "Show settings and where each value comes from",
		Long: "Shows each value, its source and the Sentinels that have it. The source is\n" +
			"default, config-file, command-line or runtime, or unknown if the Sentinel does\n" +
			"not report it. An OPTION can contain * and ?. Passwords are masked.",
		Example: `  # All options of one master, or some of them
  gosentinel config get mymaster
  gosentinel config get mymaster down-after quorum

  # Settings that belong to no master
  gosentinel config get --global`,
		Args: cobra.ArbitraryArgs,
	}
	c.Flags().BoolVar(&global, "global", false, "show the settings that belong to no master")
	w.groupCommand(c, func(ctx context.Context, s *session, args []string) error {
		var names []string
		if !global && len(args) > 0 {
			names, args = args[:1], args[1:]
		}
		r, err := settings.Read(ctx, s.groupClient(), names, global)
		if err != nil {
			return err
		}
		if err := r.Filter(args, global); err != nil {
			return err
		}
		if err := s.print(r, settingsTable(r), r.Notes); err != nil {
			return err
		}
		return admin.IncompleteRead(r.Unread, r.Total)
	})
	completeOptions(c, &global)
	return c
}

func (w *world) configDiff() *cobra.Command {
	var global bool
	c := &cobra.Command{
		Use:   "diff [MASTER|CLUSTER...]",
		Short: "Show settings that differ between Sentinels",
		Long: "Compares the options of the named masters, or else all masters and the global\n" +
			"settings. It ignores settings that are expected to differ, such as port and\n" +
			"announce-ip. It exits with 1 if there is a difference.",
		Example: "  gosentinel config diff\n  gosentinel config diff mymaster --json",
		Args: func(_ *cobra.Command, args []string) error {
			if global && len(args) > 0 {
				return fmt.Errorf("unexpected argument %q: --global takes no name", args[0])
			}
			return nil
		},
	}
	c.Flags().BoolVar(&global, "global", false, "compare only the settings that belong to no master")
	return w.groupCommand(c, func(ctx context.Context, s *session, names []string) error {
		r, err := settings.Read(ctx, s.groupClient(), names, global)
		if err != nil {
			return err
		}
		r.Settings = slices.DeleteFunc(r.Settings, func(x settings.Setting) bool { return !x.Differs })
		summary := "No differences among " + plural.Count(r.Total-len(r.Unread), "Sentinel") + "."
		if n := len(r.Settings); n > 0 {
			summary = plural.Count(n, "setting") + plural.Form(n, " differs.", " differ.")
		} else if len(r.Notes) > 0 {
			summary = "No differences in the options that could be compared."
		}
		if err := s.print(r, settingsTable(r), append(slices.Clone(r.Notes), summary)); err != nil {
			return err
		}
		incomplete := admin.IncompleteRead(r.Unread, r.Total)
		if len(r.Settings) > 0 {
			return &failure{statusNotSo, incomplete}
		}
		return incomplete
	})
}

// completeOptions completes option names after the name of the master.
func completeOptions(c *cobra.Command, global *bool) {
	masters := c.ValidArgsFunction
	c.ValidArgsFunction = func(c *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if !*global && len(args) == 0 {
			return masters(c, args, typed)
		}
		return settings.Names(*global), cobra.ShellCompDirectiveNoFileComp
	}
}

func settingsTable(r *settings.Report) *table {
	t := &table{names: []string{"MASTER", "OPTION", "VALUE", "SOURCE", "SENTINELS"}}
	for _, x := range r.Settings {
		m := fine
		if x.Differs {
			m = warning
		}
		for _, v := range x.Values {
			where := strings.Join(v.Sentinels, ", ")
			if len(v.Sentinels) == r.Total && r.Total > 1 {
				where = fmt.Sprintf("all %d", r.Total)
			}
			t.add(m, cmp.Or(x.Master, "(global)"), x.Option, orDash(v.Value), v.Source, where)
		}
	}
	return t
}
