package settings

import (
	"context"
	"strings"

	"gosentinel/conf"
	"gosentinel/internal/ops/admin"
	"gosentinel/internal/survey"
)

// readAll returns the settings of every member, for adding or removing a master. It refuses if
// a member cannot be read, or would not keep the change.
//
// Rule: O-115.
func readAll(ctx context.Context, client *admin.Client, g admin.Group) ([]*memberSettings, error) {
	var missed []string
	for _, m := range g {
		if why := m.Unusable(); why != "" {
			missed = append(missed, m.Address+" ("+why+")")
		}
	}
	if len(missed) > 0 {
		advice := "Start it and repeat the command, or remove a retired one with '" + client.Program + " forget sentinel'."
		advice = strings.TrimSuffix(strings.TrimSpace(advice+" "+client.UncertainNote(g)), ".")
		return nil, admin.Refuse("every Sentinel must respond, but could not query %s. %s", strings.Join(missed, ", "), advice)
	}
	all := make([]*memberSettings, len(g))
	for i, m := range g {
		read, err := readSettings(ctx, client, m, selection{masters: true, global: true})
		if err != nil {
			return nil, admin.Refuse("cannot read the settings of %s: %s", m.Address, survey.Reason(err))
		}
		err = read.requireOwnMasters(client.Program)
		if err != nil {
			return nil, err
		}
		all[i] = read
	}
	return all, nil
}

// requireOwnMasters refuses unless the Sentinel itself keeps its list of masters. A state file is no
// obstacle, because it records both additions and removals.
func (m *memberSettings) requireOwnMasters(program string) error {
	switch group := m.appliedGroup(); {
	case m.Kind() == survey.Ours && m.limited != "":
		return admin.Refuse("cannot check whether %s would keep the change, because %s", m.Address, m.limited)
	case group != "":
		return admin.Refuse("%[1]s belongs to the group %[2]s, which '%[3]s apply' manages, so a new or rebuilt host would not have the change. "+
			"Create a group for another master with '%[3]s init'; to retire this one, stop and disable its services on each host", m.Address, group, program)
	case m.runsOnKubernetes():
		return admin.Refuse("%s runs on Kubernetes, so a pod with a new volume would not have the change. "+
			"Install or uninstall a Helm release for the master, or edit the manifest", m.Address)
	case m.Info["gosentinel_save_error"] != "":
		return admin.Refuse("%s cannot save its state (%s), so a restart would undo the change. Fix that first", m.Address, m.Info["gosentinel_save_error"])
	}
	return nil
}

// declaredIn returns where the `sentinel monitor` line of a master comes from, which has its quorum.
func (m *memberSettings) declaredIn(name string) conf.Source {
	return conf.Source(m.values[settingKey{name, "quorum"}].source)
}

const dryRunNote = "Dry run: nothing was changed."
