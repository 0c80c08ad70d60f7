package production

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/tier"
)

// Debian's Python has the packaged redis-py, and need not be the first on PATH.
const debianPython = "/usr/bin/python3"

func needsRedisPy(t *testing.T) {
	fixture.NeedsRedis(t)
	fixture.Needs(t, exec.Command(debianPython, "-c", "import redis").Run() == nil, "python3-redis")
}

// The application follows the printed steps on the fourth host, and uses a library's default options.
//
// Rule: M-67, M-69.
func TestApplicationSurvivesAnyHost(t *testing.T) {
	t.Parallel()
	needsRedisPy(t)
	t.Run("group", func(t *testing.T) {
		t.Parallel()
		s := newSite(t, fixture.Programs)
		for _, command := range s.commands("Create the group") {
			require.Equal(t, s.commands("Connect an application"), printedSteps(s.run(command)), command)
		}
		s.installProxy("mymaster")
		s.checkThatNoSecretBypassesTheProxy()
		require.Contains(t, s.runApplication("mymaster", "upgrade", s.hosts[3].upgradeProxies, func() {}), "errors: 0; lost writes: 0")
		if tier.Includes(t, tier.GateTier) {
			require.Contains(t, s.loseHostUnderApplication("mymaster", s.hosts[1]), "errors: 0; lost writes: 0", "a replica's host")
			s.hosts[1].Boot()
			s.awaitReady(s.hosts[:3]...)
		}
		require.Contains(t, s.loseHostUnderApplication("mymaster", s.hosts[0]), "lost writes: 0", "the first master's host")
	})
	if !tier.Includes(t, tier.NightlyTier) {
		return
	}
	t.Run("cluster", func(t *testing.T) {
		t.Parallel()
		s := newSite(t, fixture.Programs)
		require.Contains(t, printedSteps(s.run(s.commands("Create a cluster")...)), "sudo gosentinel install-proxy proxy-shop.conf")
		s.installProxy("shop")
		require.Contains(t, s.runApplication("shop", "upgrade", s.hosts[3].upgradeProxies, func() {}), "errors: 0; lost writes: 0")
		require.Contains(t, s.loseHostUnderApplication("shop", s.hosts[0]), "lost writes:") // it is asynchronous
	})
}

// Rule: M-67, M-69.
func TestLocalProxyThroughRoutineChanges(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	needsRedisPy(t)
	s := newSite(t, fixture.Programs)
	s.run(s.commands("Create the group")...)
	h := s.hosts[3]
	s.installProxy("mymaster")
	refused := func(command string) string { return h.script("! " + command + " 2>&1") }

	// A password rotation needs a new file, which keeps the connections. The old file then changes nothing.
	h.run("cp /var/tmp/proxy-mymaster.conf /var/tmp/old")
	require.Contains(t, s.run(apply+" --rotate local-proxy"), "sudo gosentinel install-proxy proxy-mymaster.conf")
	reinstall := func() { s.installProxy("mymaster") }
	require.Contains(t, s.runApplication("mymaster", "reinstall", reinstall, func() {}), "errors: 0; lost writes: 0")
	s.run(apply + " --retire local-proxy")
	h.run("cp /var/tmp/old /var/tmp/proxy-mymaster.conf")
	require.Regexp(t, "(?s)WRONGPASS.*Nothing was installed", refused("gosentinel install-proxy proxy-mymaster.conf --timeout 2s"))
	require.Equal(t, read(t, s.bed.Dir+"/mymaster/clients/proxy-mymaster.conf"), h.run("cat /etc/gosentinel/proxy-mymaster.conf"))

	// A proxy of 0.9.0 reports no passwords, so only the test after the retirement names its host.
	h.installPackage(fixture.Released(t, "ab6a0480"))
	h.run("gosentinel restart-proxies")
	s.run(apply + " --rotate local-proxy")
	require.Regexp(t, "cannot log in.*"+regexp.QuoteMeta(h.IP)+`.*\nstatus 5`, s.run(apply+" --retire local-proxy 2>&1 || echo status $?"))
	require.Contains(t, h.script(`redis-cli -u "$(cat app-url)" SET greeting hello`), "OK", "the check must not stop that proxy")
	h.installPackage(s.programs.Ours)
	s.installProxy("mymaster")

	// Only root may use this port. The next start of the service must not get a file that has failed.
	h.Write("var/tmp/proxy-mymaster.conf", read(t, s.bed.Dir+"/mymaster/clients/proxy-mymaster.conf"), 0o600)
	require.Contains(t, refused("gosentinel install-proxy proxy-mymaster.conf --listen 127.0.0.1:80"), "keeps its previous file")
	require.Equal(t, read(t, s.bed.Dir+"/mymaster/clients/proxy-mymaster.conf"), h.run("cat /etc/gosentinel/proxy-mymaster.conf"))

	// systemd replaces a proxy that hangs, and clients without a timeout resume.
	hang := func() { h.run("systemctl kill -s STOP gosentinel-proxy@mymaster") }
	require.Contains(t, s.runApplication("mymaster", "hang", hang, func() {}), "lost writes: 0")

	// A second group, here on the application's own host, has the same name and thus the same port.
	s.run("gosentinel init mymaster "+h.IP+" --dir staging", "gosentinel apply staging")
	h.Write("var/tmp/proxy-mymaster.conf", read(t, s.bed.Dir+"/staging/clients/proxy-mymaster.conf"), 0o600)
	require.Contains(t, refused("gosentinel install-proxy proxy-mymaster.conf"), "belongs to another group")
	h.run("mv /var/tmp/proxy-mymaster.conf /var/tmp/proxy-staging.conf")
	require.Contains(t, refused("gosentinel install-proxy proxy-staging.conf"), "another program listens")
	// A container reaches its host at such an address.
	bridge := h.IP + ":28000"
	h.script("gosentinel install-proxy proxy-staging.conf --timeout 1m --listen " + bridge)
	h.script("gosentinel install-proxy proxy-staging.conf")
	h.upgradeProxies()
	staging := regexp.MustCompile(`@.*`).ReplaceAllString(read(t, s.bed.Dir+"/staging/clients/app-url"), "@"+bridge)
	require.Equal(t, "0", strings.TrimSpace(s.hosts[0].script("redis-cli --no-auth-warning -u "+staging+" EXISTS greeting")))
	require.Contains(t, h.script(`redis-cli -u "$(cat app-url)" GET greeting`), "hello")
}

// printedSteps returns the indented commands for an application host.
func printedSteps(output string) (steps []string) {
	for _, match := range regexp.MustCompile(`(?m)^  (sudo .*)`).FindAllStringSubmatch(output, -1) {
		steps = append(steps, match[1])
	}
	return steps
}

// installProxy follows the guide on the fourth host.
func (s *site) installProxy(group string) {
	h := s.hosts[3]
	for _, name := range []string{"proxy-" + group + ".conf", "app-url"} {
		h.Write("var/tmp/"+name, read(s.t, s.bed.Dir+"/"+group+"/clients/"+name), 0o600)
	}
	h.script(strings.NewReplacer("sudo ", "", "mymaster", group).Replace(s.commands("Connect an application")[0]))
	require.Contains(s.t, h.script(s.block("Connect an application", 2)...), "OK")
}

// upgradeProxies replaces the program and restarts the proxies, as the packages do.
func (h *host) upgradeProxies() {
	const pids = "systemctl show --value --property MainPID gosentinel-proxy@*"
	before := strings.Fields(h.run(pids))
	require.NotEmpty(h.site.t, before)
	h.installPackage(h.site.programs.Ours)
	h.run("gosentinel restart-proxies")
	after := strings.Fields(h.run(pids))
	require.Len(h.site.t, after, len(before))
	for _, pid := range append(before, "0") {
		require.NotContains(h.site.t, after, pid)
	}
}

// checkThatNoSecretBypassesTheProxy tries the application's password, and then all that the proxy has.
func (s *site) checkThatNoSecretBypassesTheProxy() {
	require.Equal(s.t, "640 root:gosentinel\n", s.hosts[3].run("stat -c %a\\ %U:%G /etc/gosentinel/proxy-mymaster.conf"))
	cli := "redis-cli --no-auth-warning --tls --cacert mymaster/clients/ca.crt -h " + s.hosts[0].IP
	out, _ := s.try(cli + " --user app --pass $(cat mymaster/clients/app.pass) SET bypass 1") // the handshake fails
	require.Regexp(s.t, "(?i)certificate required|connection reset|broken pipe|closed the connection", out)

	cli += " --cert mymaster/private/local-proxy.crt --key mymaster/private/local-proxy.key --user local-proxy --pass $(cat mymaster/private/local-proxy.pass) "
	require.Contains(s.t, s.run(cli+"PING"), "PONG")
	for _, command := range []string{
		"GET greeting", "SET bypass 1", "CONFIG GET masterauth", "SYNC", "PUBLISH __sentinel__:hello x",
		"-p 26379 PUBLISH __sentinel__:hello x", "-p 26379 SENTINEL IS-MASTER-DOWN-BY-ADDR " + s.hosts[0].IP + " 6379 9 x", "-p 26379 SENTINEL FAILOVER mymaster",
	} {
		out, _ := s.try(cli + command) // the exit status depends on the command
		require.Contains(s.t, out, "NOPERM", command)
	}
}

// loseHostUnderApplication cuts a host's power, and returns the application's report once it has resumed.
func (s *site) loseHostUnderApplication(group string, victim *host) string {
	return s.runApplication(group, "without-"+victim.IP, victim.Freeze, victim.CutPower)
}

// runApplication returns the application's report on a fault. The idle connections are used after its first step.
func (s *site) runApplication(group, name string, beginFault, completeFault func()) string {
	clients := s.bed.Dir + "/" + group + "/clients/"
	application, err := s.bed.Program("application-"+name, slices.Concat(s.hosts[3].Wrapper(),
		[]string{debianPython, "-c", read(s.t, "testdata/default_client.py"), read(s.t, clients+"app-url")})...)
	require.NoError(s.t, err)
	fixture.Logged(s.t, application, "ready")
	beginFault()
	application.Signal(syscall.SIGUSR1)
	completeFault()
	require.True(s.t, application.Wait(patience), "%s: the application hangs", name)
	report := application.Tail(1 << 10)
	s.t.Logf("%s: %s", name, report)
	return report
}
