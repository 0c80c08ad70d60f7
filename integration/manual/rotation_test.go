package manual

import (
	"fmt"
	"regexp"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
)

const secretDir = "/etc/gosentinel/secret/"

// The users of the security guide.
var (
	sentinelUsers = []string{"peer", "admin", "client", "viewer", "proxy"}
	serverUsers   = []string{"sentinel", "replica", "app", "admin"}
)

func oldPassword(name string) string { return "example-" + name + "-secret" }
func newPassword(name string) string { return "the-rotated-" + name + "-secret" }

// rotatePasswords follows the security guide for every user and the hello secret. It calls
// switchClients at the step at which applications get their new password.
func (d *deployment) rotatePasswords(switchClients func()) {
	guide := readGuide(d.t, "security.md")
	files := guide.section("Passwords that the Sentinels check", "sh", 3)
	servers := guide.section("Passwords that the Redis servers check", "sh", 4)
	inFiles := append([]string{"hello"}, sentinelUsers...)

	d.rewriteSecrets(files[0], inFiles...)
	d.forUsers(servers[0], serverUsers...)

	d.rewriteSecrets(files[1], inFiles...)
	d.rewriteSecrets(servers[1], "sentinel")
	d.forUsers(servers[2], "replica")
	d.sh.run("export REDISCLI_AUTH=" + newPassword("admin"))
	switchClients()

	d.rewriteSecrets(files[2], inFiles...)
	d.forUsers(servers[3], serverUsers...)

	for _, h := range d.hosts {
		h.requireOnlyNewPasswords("26379", sentinelUsers)
		h.requireOnlyNewPasswords("6379", serverUsers)
	}
	// Connections that logged in with an old password must not hide a failure.
	for _, h := range d.hosts {
		h.run(`redis-cli -p 6379 ACL LOG RESET
redis-cli -p 26379 ACL LOG RESET
redis-cli -p 6379 CLIENT KILL USER sentinel
redis-cli -p 6379 CLIENT KILL USER replica
redis-cli -p 26379 CLIENT KILL USER peer
redis-cli -p 26379 CLIENT KILL USER proxy`)
	}
	d.settle()
}

// forUsers runs a step of the guide on every host, once for each user.
func (d *deployment) forUsers(step string, names ...string) {
	d.t.Helper()
	for _, h := range d.hosts {
		for _, name := range names {
			h.run(fmt.Sprintf("name=%s old=%s new=%s\n%s", name, oldPassword(name), newPassword(name), step))
		}
	}
}

// rewriteSecrets runs a step that writes password files, and waits as the guide says: until
// every Sentinel has logged the reload of each.
func (d *deployment) rewriteSecrets(step string, names ...string) {
	d.t.Helper()
	logged := map[*host]int{}
	for _, h := range d.hosts {
		logged[h] = len(h.sentinel.Tail(1 << 30))
	}
	d.forUsers(step, names...)
	for _, h := range d.hosts {
		for _, name := range names {
			reloaded := regexp.MustCompile(`Reloaded .* from ` + regexp.QuoteMeta(h.local(secretDir+name)))
			fixture.Until(d.t, patience, func() error {
				if !reloaded.MatchString(h.sentinel.Tail(1 << 30)[logged[h]:]) {
					return fmt.Errorf("the Sentinel on %s has not reloaded %s", h.name, secretDir+name)
				}
				return nil
			})
		}
	}
}

func (h *host) requireOnlyNewPasswords(port string, users []string) {
	h.t.Helper()
	for _, name := range users {
		login := fmt.Sprintf(`env -u REDISCLI_AUTH redis-cli "${tls[@]}" -p %s AUTH %s `, port, name)
		require.Equal(h.t, "OK\n", h.run(login+newPassword(name)))
		out, _ := h.sh.try(h.script(login + oldPassword(name)))
		require.Contains(h.t, out, "WRONGPASS", "%s on port %s of %s", name, port, h.name)
	}
}
