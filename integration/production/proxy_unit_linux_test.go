package production

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/netns"
	"gosentinel/integration/systemd"
)

const (
	proxyUnit     = "gosentinel-proxy@m"
	proxyUnitFile = "gosentinel-proxy@.service"
	installProxy  = "gosentinel install-proxy --timeout 1m /var/tmp/proxy-m.conf"
)

// newApplicationHost returns a host with a proxy's file, and the host "db", which runs a server and a Sentinel.
func newApplicationHost(t *testing.T) (app, db *host) {
	fixture.NeedsRedis(t)
	netns.Needs(t)
	s := &site{t: t, bed: fixture.BedOf(t, fixture.Programs), programs: fixture.Programs}
	s.Site = systemd.New(t, s.bed, 2)
	app, db = &host{s.Hosts[0], s}, &host{s.Hosts[1], s}
	db.Write("var/tmp/sentinel.conf", "protected-mode no\ndir /var/tmp\nsentinel monitor m "+db.IP+" 6379 1\n", 0o644)
	db.script("systemd-run -q /usr/local/bin/"+string(s.programs.Release.Product)+"-server --protected-mode no --dir /var/tmp",
		"systemd-run -q gosentinel /var/tmp/sentinel.conf")
	app.script("rm -f /etc/resolv.conf", "echo nameserver 127.0.0.1 >/etc/resolv.conf", "echo "+db.IP+" db >/etc/hosts")
	app.Write("var/tmp/proxy-m.conf", "listen 127.0.0.1:28000\nmaster m\nsentinel db:26379\n", 0o600)
	return app, db
}

// addService enables a unit, and does not start it.
func (h *host) addService(name, unit, service string) {
	h.Write("var/units/"+name+".service", "[Unit]\n"+unit+"\n[Service]\n"+service+"\n[Install]\nWantedBy=multi-user.target\n", 0o644)
	h.run("systemctl enable " + name)
}

func (h *host) property(unit, name string) string {
	return strings.TrimSpace(h.run("systemctl show --value --property " + name + " " + unit))
}

func (h *host) awaitOutput(command, want string) {
	h.site.t.Helper()
	fixture.Until(h.site.t, patience, func() error {
		out := strings.TrimSpace(h.script(command + " 2>&1 || true"))
		if out != want {
			return fmt.Errorf("%s prints %q, not %q", command, out, want)
		}
		return nil
	})
}

// worker takes a job, and hands it back on a new connection a moment after SIGTERM, as Sidekiq does.
const worker = `until job=$(redis-cli -p 28000 RPOP jobs) && [ "$job" = invoice ]; do sleep 0.1; done
trap 'sleep 1; redis-cli -p 28000 RPUSH jobs $job; exit' TERM
touch /run/working
while sleep 0.1; do :; done
`

const oneshot = "Type=oneshot\nRemainAfterExit=true\n"

func connectsTo(ip string) string { return "ExecStart=/bin/bash -c ': </dev/tcp/" + ip + "/28000'\n" }

// addBootUnits adds a network whose stop cuts the host off from db, Docker's bridge, a worker and a migration.
func (h *host) addBootUnits(db *host) {
	h.Write("var/nonlocal-bind", "0", 0o644)
	h.Write("var/worker", worker, 0o644)
	h.Write("var/units/network.target", "[Unit]\nRefuseManualStart=true\n", 0o644)
	h.Write("var/units/network-online.target", "[Unit]\nAfter=network.target\n", 0o644)
	const early = "DefaultDependencies=no\nConflicts=shutdown.target\nBefore=shutdown.target\n" // as ifupdown and networkd are
	h.addService("networking", early+"Wants=network.target\nBefore=network.target", oneshot+"ExecStart=-/bin/ip route del blackhole "+db.IP+"\n"+
		"ExecStop=/bin/sh -c 'ip route add blackhole "+db.IP+"; systemctl is-active "+proxyUnit+" >/var/proxy-without-network'")
	h.addService("docker", "Wants=network-online.target\nAfter=network-online.target", oneshot+"ExecStart=/bin/ip address add 172.17.0.1/32 dev lo\n"+
		"ExecStop=/bin/ip address del 172.17.0.1/32 dev lo")
	h.addService("worker", "After=network.target", "KillMode=mixed\nExecStart=/bin/bash /var/worker")
	h.addService("migration", "After="+proxyUnit+".service", oneshot+connectsTo("127.0.0.1"))
	h.run("echo 127.0.0.2 app >>/etc/hosts && systemctl start docker worker")
}

// addLateSocket adds an unrelated socket that is ordered after the network, which must not form a cycle.
func (h *host) addLateSocket() {
	h.Write("var/units/basic.target", "[Unit]\nWants=sockets.target\nAfter=sockets.target\n", 0o644)
	h.Write("var/units/sockets.target", "[Unit]\nWants=web.socket\n", 0o644)
	h.Write("var/units/web.socket", "[Unit]\nAfter=network.target\n[Socket]\nListenStream=127.0.0.1:8080\n", 0o644)
	h.Write("var/units/web.service", "[Service]\nExecStart=/bin/true\n", 0o644)
}

// Rule: O-94.
func TestLocalProxyThroughReboots(t *testing.T) {
	t.Parallel()
	h, db := newApplicationHost(t)
	h.addBootUnits(db)
	h.run(installProxy + " --listen 127.0.0.1:28000 --listen 172.17.0.1:28000 --listen app:28000")
	db.run("redis-cli RPUSH jobs invoice")

	shutDown := func(story string) {
		h.awaitOutput("ls /run/working", "/run/working")
		h.BeginShutdown()
		h.AwaitShutdown()
		require.Equal(t, "1\n", db.run("redis-cli LLEN jobs"), "%s: the worker hands its job back", story)
	}
	// boot checks that no unit is dropped, has failed or has waited until its timeout.
	boot := func(story, units string) {
		h.Boot()
		h.awaitOutput("systemctl list-jobs --no-legend", "")
		require.NotRegexp(t, "inactive|failed|activating", h.run("systemctl is-active networking network.target network-online.target docker worker "+units+" || true"), story)
		require.Equal(t, "0", h.property("gosentinel-proxies", "ExecMainStatus"), story)
	}
	for range 3 {
		h.run("systemctl stop migration " + proxyUnit + " && systemctl start " + proxyUnit + " migration")
	}
	h.run("systemctl restart gosentinel-proxies && systemctl restart gosentinel-prox\\* && systemctl is-active " + proxyUnit)
	require.NotRegexp(t, `[^-]\.mount`, h.property(proxyUnit, "Requires"), "a shutdown stops a unit as soon as it plans to unmount what that requires")

	// The next boot has no DNS, no bridge and no group, and the proxy is slow to start.
	h.addService("application", "After=network.target", oneshot+connectsTo("127.0.0.1"))
	h.addService("container", "After=docker.service", oneshot+connectsTo("172.17.0.1"))
	h.Write("var/units/"+proxyUnit+".service.d/slow.conf", "[Service]\nExecStartPre=+/bin/sleep 1\n", 0o644)
	h.addLateSocket()
	h.run("mv /etc/hosts /var/hosts")
	shutDown("after the installation")
	db.run("ip route add blackhole " + h.IP)
	boot("group down", proxyUnit+" migration application container basic.target sockets.target web.socket")
	db.run("ip route del blackhole " + h.IP)
	h.run("cp /var/hosts /etc")
	h.awaitOutput("redis-cli -h 172.17.0.1 -p 28000 PING", "PONG")
	h.awaitOutput("redis-cli -h 127.0.0.2 -p 28000 PING", "PONG")
	require.Equal(t, "0", h.property(proxyUnit, "NRestarts"))

	// A mistyped address gets an error and replaces nothing, although the service has started without its addresses.
	require.Contains(t, h.script("! "+installProxy+" --listen 172.17.0.2:28000 2>&1"), "cannot listen on 172.17.0.2:28000")
	h.run("cp /etc/gosentinel/proxy-m.conf /var/good && sed -i s/172.17.0.1/172.17.0.2/ /etc/gosentinel/proxy-m.conf && systemctl reload " + proxyUnit)
	h.awaitOutput("grep -c 'reload failed' /var/log/gosentinel-proxy.log", "1")
	require.Contains(t, h.script("! gosentinel restart-proxies 2>&1"), "was not restarted")
	require.Equal(t, "PONG\n", h.run("cp /var/good /etc/gosentinel/proxy-m.conf && redis-cli -h 172.17.0.1 -p 28000 PING"))

	h.Write("var/units/"+proxyUnit+".service.d/docker.conf", "[Unit]\nAfter=docker.service\n", 0o644)
	h.run("systemctl disable application container && systemctl daemon-reload")
	shutDown("with After=docker.service")
	boot("with After=docker.service", proxyUnit+" migration")
	require.Equal(t, "inactive\n", h.run("cat /var/proxy-without-network"), "the proxy stops before the network")

	h.addService("secrets", "", oneshot+"ExecStart=/bin/sh -c 'sleep 1; install -m 600 /dev/null /run/password; sleep 0.5; chown gosentinel /run/password'")
	h.addService("dependent", "Requires="+proxyUnit+".service\nAfter="+proxyUnit+".service", oneshot+connectsTo("127.0.0.1"))
	h.run("rm /var/units/web.socket /var/units/" + proxyUnit + ".service.d/*")
	h.Write("var/units/"+proxyUnit+".service.d/password.conf", "[Service]\nExecStart=\n"+
		"ExecStart=/usr/bin/gosentinel proxy /etc/gosentinel/proxy-m.conf --master-pass-file /run/password\n", 0o644)
	shutDown("after a boot with After=docker.service")
	boot("with a late password file", proxyUnit+" dependent")

	h.run("echo mistyped >>/etc/gosentinel/proxy-m.conf")
	shutDown("with a late password file")
	boot("with a proxy that cannot start", "")
}

// installOldProxy installs the program and the unit of 0.9.0, whose hot restart lets the unit's process exit.
func (h *host) installOldProxy() {
	const commit = "ab6a0480"
	h.installPackage(fixture.Released(h.site.t, commit))
	unit, err := exec.Command("git", "show", commit+":deploy/systemd/"+proxyUnitFile).Output()
	require.NoError(h.site.t, err)
	h.Write("var/units/"+proxyUnitFile, string(unit), 0o644)
	h.run("systemctl daemon-reload")
}

// duringHotRestart runs commands while restart-proxies ($!) waits for the old process ($old), which is stopped.
func (h *host) duringHotRestart(commands ...string) {
	h.script(append([]string{"systemctl daemon-reload", "set -m", "old=" + h.property(proxyUnit, "MainPID"), "kill -STOP $old", "gosentinel restart-proxies &",
		"timeout 60 sh -c 'until systemctl is-active " + proxyUnit + " | grep -q reloading; do sleep 0.02; done'"}, commands...)...)
}

// The applications have no Restart, and exit if their connection closes.
//
// Rule: M-69.
func TestHotRestartLeavesDependentUnitsAlone(t *testing.T) {
	t.Parallel()
	h, _ := newApplicationHost(t)
	h.installOldProxy()
	// The second address must survive each hot restart.
	h.Write("var/units/"+proxyUnit+".service.d/local.conf", "[Service]\nWatchdogSec=5\nExecStart=\n"+
		"ExecStart=/usr/bin/gosentinel proxy /etc/gosentinel/proxy-m.conf --listen 127.0.0.1:28001\n", 0o644)
	h.run(installProxy)
	for name, relation := range map[string]string{"requires": "Requires", "bound": "BindsTo"} {
		h.addService(name, relation+"="+proxyUnit+".service\nAfter="+proxyUnit+".service", "ExecStart=/usr/bin/redis-cli -p 28000 -r -1 -i 0.1 INCR "+name)
	}
	h.run("systemctl start requires bound")
	h.awaitOutput("redis-cli -p 28000 EXISTS requires bound", "2")
	applications := h.property("requires bound", "MainPID")

	// step checks whether an action replaces the proxy's process, and that it disturbs nothing else.
	step := func(name string, replaces bool, action func()) {
		before := h.property(proxyUnit, "MainPID")
		action()
		h.awaitOutput("systemctl is-active "+proxyUnit, "active")
		after := h.property(proxyUnit, "MainPID")
		require.Equal(t, replaces, after != before, name)
		require.Equal(t, applications, h.property("requires bound", "MainPID"), name)
		require.Equal(t, after+"\n", h.run("pgrep -P 1 gosentinel"), "%s: the only process is systemd's child", name)
		require.Regexp(t, `(?s)NoNewPrivs:\s1.*Seccomp:\s2`, h.run("cat /proc/"+after+"/status"), name)
		require.Equal(t, "PONG\n", h.run("redis-cli -p 28001 PING"), name)
	}
	step("upgrade", true, func() {
		h.Write("var/units/"+proxyUnitFile, read(t, "../../deploy/systemd/"+proxyUnitFile), 0o644)
		h.upgradeProxies()
		h.run("cmp /usr/bin/gosentinel /proc/" + h.property(proxyUnit, "MainPID") + "/exe")
	})
	h.awaitOutput("systemctl is-active gosentinel-proxies", "active")
	step("next upgrade", true, h.upgradeProxies)
	step("install-proxy", true, func() { h.run(installProxy) })
	step("reload", false, func() {
		h.run("systemctl reload " + proxyUnit)
		h.awaitOutput("grep -c 'configuration reloaded' /var/log/gosentinel-proxy.log", "1")
	})
	step("failed new process", false, func() {
		require.Contains(t, h.script("! "+installProxy+" --listen 127.0.0.1:80 2>&1"), "keeps its previous file")
	})
	step("replaced ExecReload", false, func() {
		const dropIn = "var/units/" + proxyUnit + ".service.d/reload.conf"
		h.Write(dropIn, "[Service]\nExecReload=\nExecReload=+/bin/true\n", 0o644)
		require.Contains(t, h.script("! gosentinel restart-proxies 2>&1"), "replaces its ExecReload")
		h.run("rm /" + dropIn)
	})
	step("interrupted command", true, func() {
		h.duringHotRestart("kill -KILL -- -$!", "kill -CONT $old")
	})
	step("daemon-reexec", true, func() { h.duringHotRestart("systemctl daemon-reexec", "sleep 0.5", "kill -CONT $old", "wait $!") })
	step("watchdog", false, func() {
		for range 2 { // the first can be the old process's
			h.awaitOutput("test "+h.property(proxyUnit, "WatchdogTimestampMonotonic")+
				" != $(systemctl show --value --property WatchdogTimestampMonotonic "+proxyUnit+") && echo notified", "notified")
		}
	})

	h.installOldProxy()
	h.run("gosentinel restart-proxies && systemctl start requires bound")
	h.run("cmp /usr/bin/gosentinel /proc/" + h.property(proxyUnit, "MainPID") + "/exe")
	require.Equal(t, "PONG\nactive\nactive\n", h.run("redis-cli -p 28000 PING && systemctl is-active requires bound"), "rollback")
}
