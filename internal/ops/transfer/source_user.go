package transfer

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"

	"gosentinel/internal/survey"
)

// A replica reconnects automatically, and would copy a source that has restarted empty. The master
// therefore logs in as a user that exists only in the source's memory. After a restart of the source
// that login fails, and the group keeps its copy until the operator decides.
//
// Rule: M-43.

const sourceUserPrefix = "gosentinel-import-"

// createSourceUser returns the login for the master. That is the operator's if the source refuses a new user.
func (i *Importer) createSourceUser(ctx context.Context) (survey.Options, error) {
	// The run ID keeps apart two groups that import from one source.
	name, password := fmt.Sprintf("%s%.8s", sourceUserPrefix, i.master().info["run_id"]), rand.Text()
	login := i.options.Login
	_, err := i.source.ask(ctx, "ACL", "SETUSER", name, "reset", "on", ">"+password, "+ping", "+psync", "+replconf")
	if err == nil {
		login.User, login.Password = name, password
		return login, nil
	}
	code := survey.Code(err)
	if code != "NOPERM" && code != "ERR" {
		return login, fmt.Errorf("cannot create the user %s on the source: %w", name, err)
	}
	i.Notice("Warning: the source refuses ACL SETUSER, so the group would follow it through a restart, and lose its copy if the source restarts empty.")
	return login, nil
}

// sourceUsers returns the users that this import has created on the source.
func (i *Importer) sourceUsers(ctx context.Context) (names []string) {
	for _, s := range i.servers {
		login, err := s.present(ctx, []setting{{"masteruser"}})
		if err == nil && strings.HasPrefix(login[0][1], sourceUserPrefix) {
			names = append(names, login[0][1])
		}
	}
	return names
}

func (i *Importer) deleteSourceUsers(ctx context.Context, names []string) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	for _, name := range names {
		// The source may have been shut down. No server has the password of a user that remains.
		_, _ = i.source.ask(ctx, "ACL", "DELUSER", name)
	}
}
