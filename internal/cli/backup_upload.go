package cli

import (
	"github.com/spf13/cobra"

	"gosentinel/internal/ops/offsite"
)

// uploadBackupsCommand is the second step of gosentinel-backup@.service. Operators start that unit instead.
func uploadBackupsCommand() *cobra.Command {
	return &cobra.Command{
		Use:    "upload-backups NAME BACKUP.ENV DIRECTORY",
		Short:  "Copy the daily backups to the destination in backup.env",
		Hidden: true,
		Args:   arguments(0, "NAME", "BACKUP.ENV", "DIRECTORY"),
		RunE: func(c *cobra.Command, args []string) error {
			err := offsite.Backups{Group: args[0], Schedule: args[1], Dir: args[2]}.Upload(c.Context(), c.ErrOrStderr())
			if err != nil {
				return &failure{statusNotSo, err}
			}
			return nil
		},
	}
}
