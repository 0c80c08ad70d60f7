package doctor

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"gosentinel/internal/rules/membership"
	"gosentinel/replication"
)

// FailoverSettings change what applications can do or lose if another server becomes the master.
var FailoverSettings = strings.Fields("maxmemory maxmemory-policy maxclients databases notify-keyspace-events proto-max-bulk-len timeout appendonly appendfsync")

// Account identifies a user's definition by two digests, so that no check sees a password hash.
type Account struct{ Login, Permissions string }

// ReadAccounts reads the reply to ACL LIST. It leaves out the users that gosentinel creates for one server.
func ReadAccounts(lines []string, digest func(string) string) map[string]Account {
	accounts := map[string]Account{}
	for name, rules := range listedRules(lines) { // in any order: into a map
		if name == membership.SupervisorUser || name == "gosentinel-import" {
			continue
		}
		login, permissions := "", ""
		// Redis 7.0 prints equal permissions in a different order in each process.
		for _, rule := range slices.Sorted(slices.Values(rules)) {
			switch {
			case rule == "sanitize-payload": // a reset adds this default
			case rule == "on", rule == "off", rule == "nopass", strings.HasPrefix(rule, "#"):
				login += rule + " "
			default:
				permissions += rule + " "
			}
		}
		accounts[name] = Account{digest(login), digest(permissions)}
	}
	return accounts
}

// Rule: M-54.
func (l *look) serverDrift() {
	for _, g := range l.groups {
		servers := l.answering(g)
		k := slices.IndexFunc(servers, func(i *Instance) bool { return i.Info["role"] == "master" })
		if k < 0 {
			continue
		}
		master := servers[k]
		for _, i := range servers {
			if i.Config == nil || i.UsersDenied {
				l.skip(i.Address, "CONFIG GET or ACL LIST is not permitted")
			}
			found := slices.Concat(userDifferences(master, i), moduleDifferences(master, i), settingDifferences(master, i))
			if len(found) == 0 || i.Info["slave_priority"] == "0" {
				continue
			}
			l.find(Warning, i.Address, "after a failover of "+g.name+" to this replica, applications would see other settings: "+strings.Join(found, "; "),
				note("make the change on every server, or restart a server to discard its unsaved changes. Users and settings are not replicated, and through a proxy a change reaches only the master"),
				quote(master.Address, "INFO replication", "role master"))
		}
	}
}

func userDifferences(master, replica *Instance) (found []string) {
	if len(master.Accounts) == 0 || len(replica.Accounts) == 0 {
		return nil
	}
	// Versions spell equal permissions differently.
	sameVersion := replication.VersionOf(master.Info) == replication.VersionOf(replica.Info)
	all := maps.Clone(master.Accounts)
	maps.Copy(all, replica.Accounts)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		want, onMaster := master.Accounts[name]
		got, onReplica := replica.Accounts[name]
		switch {
		case !onReplica:
			found = append(found, "it lacks the user "+name)
		case !onMaster:
			found = append(found, "the master lacks its user "+name)
		case got.Login != want.Login:
			found = append(found, "the user "+name+" has other passwords or is disabled")
		case sameVersion && got.Permissions != want.Permissions:
			found = append(found, "the user "+name+" has other permissions")
		}
	}
	return found
}

func moduleDifferences(master, replica *Instance) (found []string) {
	for _, name := range master.Modules {
		// Valkey 9.1 lists its scripting as a module, which other servers have built in.
		if name != "lua" && !slices.Contains(replica.Modules, name) {
			found = append(found, "it lacks the module "+name)
		}
	}
	return found
}

func settingDifferences(master, replica *Instance) (found []string) {
	for _, name := range FailoverSettings {
		want, onMaster := master.Config[name]
		got, onReplica := replica.Config[name]
		isSafer := got == "yes" || got == "always" // appendonly and appendfsync
		if onMaster && onReplica && got != want && !isSafer {
			found = append(found, fmt.Sprintf("%s is %q instead of %q", name, got, want))
		}
	}
	return found
}
