package bootstrap

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/acl"
	"gosentinel/internal/wire/command"
)

// reads change nothing but their own connection. Every other request counts as a write, so a new
// command or nested subcommand that a restricted user may run fails the test until it is listed.
var reads = strings.Split("auth,hello,hello AUTH,hello SETNAME,ping,info,role,subscribe,psubscribe,unsubscribe,punsubscribe,client setname,"+
	"client list,client list TYPE,client list ID,"+
	"sentinel myid,sentinel master,sentinel masters,sentinel replicas,sentinel slaves,sentinel sentinels,sentinel get-master-addr-by-name,"+
	"sentinel ckquorum,sentinel info-cache,sentinel clusters,sentinel cluster,sentinel explain,sentinel explain JSON,sentinel findings,sentinel sync,"+
	"sentinel history,sentinel history ID,sentinel history LIMIT,sentinel history JSON", ",")

// writesOfUsers are the commands with which each restricted user may write.
var writesOfUsers = map[string][]string{
	"viewer": nil, "client": nil,
	"proxy": {"sentinel|lease"}, "local-proxy": {"sentinel|lease"},
	"server": {"sentinel|failover", "sentinel|register"},
	"peer": {"publish", "sentinel|ack", "sentinel|forget", "sentinel|is-master-down-by-addr", "sentinel|lease",
		"sentinel|maintenance", "sentinel|sync"},
}

// keywords returns the words that select a variant of a command.
func keywords(arguments []command.Argument) (words []string) {
	for _, argument := range arguments {
		if argument.Token != "" {
			words = append(words, argument.Token)
			continue // its own keywords, such as FORCE, only modify it
		}
		words = append(words, keywords(argument.Arguments)...)
	}
	return words
}

// permittedWrites tries every command of the table, alone and with each of its keywords.
func permittedWrites(table *command.Table, user *acl.User) (names []string) {
	for _, c := range table.All() {
		variants := append(keywords(c.Docs.Arguments), "")
		for _, action := range c.Actions {
			variants = append(variants, action.Word)
		}
		words := strings.ReplaceAll(c.FullName, "|", " ")
		for _, variant := range variants {
			why, _ := user.Check(c, bytes.Fields([]byte(words+" name "+variant)))
			if why != acl.ReasonCommand && !slices.Contains(reads, strings.TrimSpace(words+" "+variant)) {
				names = append(names, c.FullName)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Rule: K-2.25.
func TestShippedSentinelUsersHaveOnlyTheirWrites(t *testing.T) {
	files, err := filepath.Glob("../../../testdata/releases/*/group/sentinel.conf")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	table := command.NewTable()
	for _, file := range append(files, filepath.Join(create(t, testGroup), "sentinel.conf"), "../../../docs/guides/security.md") {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		checked := 0
		for line := range strings.Lines(string(text)) {
			// The guide also has the users of the servers, which get no SENTINEL subcommand.
			if !strings.HasPrefix(line, "user ") || !strings.Contains(line, "+sentinel|") {
				continue
			}
			words := strings.Fields(line)
			users := acl.New(table, false)
			_, err := users.SetUser(words[1], words[2:])
			require.NoError(t, err)
			require.Contains(t, writesOfUsers, words[1])
			require.Equal(t, writesOfUsers[words[1]], permittedWrites(table, users.User(words[1])), "user %s of %s", words[1], file)
			checked++
		}
		require.GreaterOrEqual(t, checked, 3, file)
	}
}
