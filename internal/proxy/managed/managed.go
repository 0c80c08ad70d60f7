package managed

import "strings"

// Owner is the tool that writes the servers' configuration. Any other value means the operator.
type Owner string

// The values of the option managed-by.
const (
	Operator Owner = "no"
	Apply    Owner = "apply"
	Helm     Owner = "helm"
)

const (
	inDirectory = "edit server.conf in the group's directory and run 'gosentinel apply'"
	inValues    = "edit server.extraConfig in the chart's values and run 'helm upgrade'"
	inSecret    = "edit the users in the Secret of the chart's value auth.acl.existingSecret"
)

// Guards reports whether a command, by its catalogue name, changes configuration that o owns.
//
// Rule: P-120.
func (o Owner) Guards(command string) bool {
	if o != Apply && o != Helm {
		return false
	}
	switch command {
	case "config|set", "config|rewrite", "acl|setuser", "acl|deluser", "acl|setrole", "acl|delrole",
		"acl|load", "acl|save", "module|load", "module|loadex", "module|unload":
		return true
	}
	return false
}

// Refusal returns the error for a guarded command, which says where to make the change.
func (o Owner) Refusal(command string) string {
	where := inDirectory
	if o == Helm {
		where = inValues
		if strings.HasPrefix(command, "acl|") {
			where = inSecret
		}
	}
	name := strings.ToUpper(strings.Replace(command, "|", " ", 1))
	return "ERR gosentinel: '" + name + "' is refused because a restart or a failover would undo it; " + where
}

// Setting is one pair of CONFIG SET. Its name is in lower case.
type Setting struct{ Name, Value string }

// Judge returns the error for a CONFIG SET, or "" if the server already has all its values.
// current is the server's reply to CONFIG GET, by names in lower case.
//
// Rule: P-120.
func (o Owner) Judge(requested []Setting, current map[string]string) string {
	for _, s := range requested {
		value, known := current[s.Name]
		if known && s.equals(value) {
			continue
		}
		return o.Refusal("config|set") + " to set '" + s.shown() + "'"
	}
	return ""
}

// shown omits the value, which may be a password, except where a library chooses it for the operator.
func (s Setting) shown() string {
	const longest = 128
	text := s.Name
	if s.Name == keyspaceEvents {
		text += " " + s.Value
	}
	return text[:min(len(text), longest)]
}
