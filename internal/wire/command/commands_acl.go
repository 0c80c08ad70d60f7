package command

func aclCommand() *Command {
	return &Command{
		Name: "acl", help: aclHelp, Arity: -2, Categories: CatSlow,
		Docs: Docs{Summary: "Groups the commands for users and their permissions.", Since: "6.0.0", Group: "server", Complexity: "Depends on the subcommand."},
		Subcommands: []*Command{
			aclRead("cat", -2, Docs{
				Summary: "Lists the command categories, or the commands of one category.", Since: "6.0.0",
				Complexity: "O(1), because the commands and categories never change.",
				Arguments:  []Argument{str("category", optional)},
			}),
			aclWrite("delrole", -3, toAllNodes(), Docs{
				Summary: "Deletes roles that no user has.", Since: "9.2.0", Complexity: "O(N) for each role, where N is the number of users.",
				Arguments: []Argument{str("rolename", multiple)},
			}),
			aclWrite("deluser", -3, toAllNodes(), Docs{
				Summary: "Deletes users and closes their connections.", Since: "6.0.0", Complexity: "O(1) amortized for a typical user.",
				Arguments: []Argument{str("username", multiple)},
			}),
			aclWrite("digest", 2, nil, Docs{
				Summary: "Returns a hash of all users and roles.", Since: "9.2.0", Complexity: "O(N) where N is the number of users and roles.",
			}),
			aclWrite("dryrun", -4, nil, Docs{
				Summary: "Checks whether a user could run a command, without running it.", Since: "7.0.0", Complexity: "O(1).",
				Arguments: []Argument{str("username"), str("command"), str("arg", optional, multiple)},
			}),
			aclRead("genpass", -2, Docs{
				Summary: "Generates a secure random password.", Since: "6.0.0", Complexity: "O(1)",
				Arguments: []Argument{integer("bits", optional)},
			}),
			aclWrite("getrole", 3, nil, Docs{
				Summary: "Returns the ACL rules and the users of a role.", Since: "9.2.0", Complexity: "O(N) where N is the number of users.",
				Arguments: []Argument{str("rolename")},
			}),
			aclWrite("getuser", 3, nil, Docs{
				Summary: "Returns the ACL rules of a user.", Since: "6.0.0",
				Complexity: "O(N) where N is the number of passwords, command rules and patterns of the user.",
				History: []Change{
					{"6.2.0", "Shows patterns of Pub/Sub channels."},
					{"7.0.0", "Shows selectors, and key and channel patterns as rules rather than lists."},
				},
				Arguments: []Argument{str("username")},
			}),
			{
				Name: "help", Arity: 2, Flags: atAnyTime, Categories: CatSlow,
				Docs: Docs{Summary: "Returns help text for the subcommands.", Since: "6.0.0", Group: "server", Complexity: "O(1)"},
			},
			aclWrite("list", 2, nil, Docs{
				Summary: "Lists all users in ACL file format.", Since: "6.0.0", Complexity: "O(N) where N is the number of users.",
			}),
			aclWrite("load", 2, nil, Docs{
				Summary: "Reloads all users from the ACL file.", Since: "6.0.0", Complexity: "O(N) where N is the number of users.",
			}),
			aclWrite("log", -2, nil, Docs{
				Summary: "Lists or clears recent ACL denials.", Since: "6.0.0", Complexity: "O(N) where N is the number of entries shown.",
				History:   []Change{{"7.2.0", "Entries carry an id and the times of their creation and last change."}},
				Arguments: []Argument{choice("operation", integer("count"), word("reset", "RESET")).may(optional)},
			}),
			aclWrite("roles", 2, nil, Docs{
				Summary: "Lists the names of all roles.", Since: "9.2.0", Complexity: "O(N) where N is the number of roles.",
			}),
			aclWrite("save", 2, toAllNodes(), Docs{
				Summary: "Writes all users to the ACL file.", Since: "6.0.0", Complexity: "O(N) where N is the number of users.",
			}),
			aclWrite("setrole", -3, toAllNodes(), Docs{
				Summary: "Creates a role or changes its ACL rules.", Since: "9.2.0", Complexity: "O(N) where N is the number of rules given.",
				Arguments: []Argument{str("rolename"), str("rule", optional, multiple)},
			}),
			aclWrite("setuser", -3, toAllNodes(), Docs{
				Summary: "Creates a user or changes its ACL rules.", Since: "6.0.0", Complexity: "O(N) where N is the number of rules given.",
				History: []Change{
					{"6.2.0", "Accepts patterns of Pub/Sub channels."},
					{"7.0.0", "Accepts selectors and permissions per key."},
				},
				Arguments: []Argument{str("username"), str("rule", optional, multiple)},
			}),
			aclWrite("users", 2, nil, Docs{
				Summary: "Lists the names of all users.", Since: "6.0.0", Complexity: "O(N) where N is the number of users.",
			}),
			aclRead("whoami", 2, Docs{
				Summary: "Returns the username of this connection.", Since: "6.0.0", Complexity: "O(1)",
			}),
		},
	}
}

// aclRead is a subcommand of ACL that any user may be given.
func aclRead(name string, arity int, docs Docs) *Command {
	docs.Group = "server"
	return &Command{Name: name, Arity: arity, Flags: outsideScript, Categories: CatSlow, Docs: docs}
}

// aclWrite is a subcommand of ACL for administrators.
func aclWrite(name string, arity int, tips []string, docs Docs) *Command {
	docs.Group = "server"
	return &Command{Name: name, Arity: arity, Flags: adminOnly, Categories: catAdmin, Tips: tips, Docs: docs}
}

// toAllNodes are the tips of what a cluster client sends to every node.
func toAllNodes() []string {
	return []string{"request_policy:all_nodes", "response_policy:all_succeeded"}
}

const aclHelp = `
CAT [<category>]
    List the categories, or the commands that are in <category>. Categories
    are named without the @ of the rules.
DELUSER <username> [<username> ...]
    Delete users and close their connections.
DRYRUN <username> <command> [<arg> ...]
    Tell whether the user could run the command, without running it.
GETUSER <username>
    Show what a user may do.
GENPASS [<bits>]
    Make a random password, of 256 bits or of as many as are asked for, as
    hexadecimal digits.
LIST
    Show all users in the form of an ACL file.
LOAD
    Replace all users by those of the ACL file.
LOG [<count> | RESET]
    Show the latest refusals, or forget them all.
SAVE
    Write all users to the ACL file.
SETUSER <username> <attribute> [<attribute> ...]
    Make a user, or change one, by the given rules.
DELROLE <rolename> [<rolename> ...]
    Delete roles that no user has.
DIGEST
    Show a hash of all users and roles.
GETROLE <rolename>
    Show the rules and the users of a role.
ROLES
    List the names of all roles.
SETROLE <rolename> [<rule> ...]
    Create a role, or change one, by the given rules.
USERS
    List the names of all users.
WHOAMI
    Name the user of this connection.`
