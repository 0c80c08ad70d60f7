package rollout

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/bootstrap"
	"gosentinel/internal/ops/hostplan"
)

// Rule: M-52, M-63.
func TestCheckPlansAnUpdate(t *testing.T) {
	m := installedMachine(t)
	require.Nil(t, m.needsRedis().does(checkOf(m.with())).Plan.Data.Usage)
	_, err := m.startServer().Do("SET", "k", "v")
	require.NoError(t, err)
	plan := m.does(checkOf(m.with("server.conf: databases 20", "supervisor.conf: journal no"))).Plan
	require.Equal(t, hostplan.Restarts{Server: true}, plan.Restarts)
	require.Equal(t, []string{"databases"}, plan.Settings)
	require.Contains(t, plan.Changes, "delete the journal, so that no earlier second can be restored")
	require.Equal(t, []int{1, 16, 20}, []int{plan.Data.Usage.Databases, plan.Data.Before.Databases, plan.Data.After.Databases})
	require.Equal(t, plan.Data.Usage.Version, plan.Data.Program)
	require.Equal(t, string(m.files["server.conf"]), m.read("server.conf"))
}

// Rule: M-52, M-63, M-66.
func TestCheckRefusesMistakes(t *testing.T) {
	m := installedMachine(t).needsRedis()
	taken, err := net.Listen("tcp", fmt.Sprint(loopback, ":", m.bed.Port()))
	require.NoError(t, err)
	defer taken.Close()
	m.fails(checkOf(m.with("supervisor.conf: http "+taken.Addr().String())), "which another service uses")
	m.fails(checkOf(m.with("server.conf: maxmemroy 1gb")), "maxmemroy")
	m.fails(checkOf(m.with("server.conf: port 7")), "could not reach each other")
	m.replies["ready"] = "!exit 1"
	m.fails(checkOf(m.witnessFiles()), "cannot become a witness while its server runs")
	m.active[serverUnit] = false
	require.Nil(t, m.does(checkOf(m.witnessFiles())).Plan.Data)
	m.replies["check-config"] = `[{"Severity":"warning","Message":"harmless"},{"Code":"unknown-setting","Message":"a typo"}]`
	m.fails(checkOf(m.witnessFiles()), "sentinel.conf: a typo")

	const foreign = "192.0.2.99"
	require.ErrorContains(t, checkBind("the server", nil, []string{foreign}), "no interface")
	require.NoError(t, checkBind("the server", nil, []string{foreign, loopback}), "a virtual IP")
	require.NoError(t, checkBind("the server", []string{foreign}, []string{foreign}))
}

// Rule: M-63.
func TestCheckUsesTheEnvironmentOfTheService(t *testing.T) {
	m := newMachine(t).needsRedis()
	script := fmt.Sprintf("#!/bin/sh\necho \"$LC_ALL,$TMPDIR,$MANAGER,$UNIT,$FILE\" >%s\nexec %s \"$@\"\n", m.path("seen"), m.bed.Programs.Redis)
	m.write("service/for-service", script)
	m.write("login/for-login", script)
	m.replies["show-environment"] = "PATH=" + m.path("service") + "\nMANAGER=$'a b'\nFILE=overridden"
	m.replies["show --value -p Environment"] = `"UNIT=c d"`
	t.Setenv("PATH", m.path("login"))
	t.Setenv("LC_ALL", "fo_FO.UTF-8")
	t.Setenv("TMPDIR", m.path("missing"))
	login := os.Environ()

	m.does(checkOf(m.with("server.env: SERVER=for-service\n# FILE=comment\nFILE = \"e f\"")))
	seen, err := os.ReadFile(m.path("seen"))
	require.NoError(t, err)
	require.Equal(t, ",,a b,c d,e f\n", string(seen))
	m.fails(checkOf(m.with("server.env: SERVER=for-login")), `the service cannot find the program "for-login"; install it in `+m.path("service"))
	require.ElementsMatch(t, login, os.Environ(), "root's own commands must not get the variables of server.env")
}

// Rule: M-63.
func TestCheckRefusesPathsThatTheServicesCannotUse(t *testing.T) {
	m := installedMachine(t).needsRedis()
	for _, dir := range []string{"home/redis", "tmp", "disk", "other", bootstrap.DataRoot + "/other"} {
		m.write(dir+"/file", "")
	}
	for link, target := range map[string]string{"to-home": "home", "to-tmp": "tmp", "to-other": "other", "home/to-disk": "disk"} {
		require.NoError(t, os.Symlink(m.path(target), m.path(link)))
	}
	require.NoError(t, os.Symlink(m.bed.Programs.Redis, m.path("home/server")))
	m.write(unitDir+"/gosentinel-server@other.service.d/"+dataDropIn, fmt.Sprintf("ReadWritePaths=%q\n", m.path("other")))
	m.replies["show gosentinel"] = "ProtectHome=yes\nPrivateTmp=yes\nProtectSystem=strict\nStateDirectory=gosentinel-server/m\nReadWritePaths=/a -/logs"
	m.fails(checkOf(m.with("server.conf: dir $ROOT/home/redis")), "ProtectHome")
	// The other cases leave out the temporary server, which takes a second.
	check := func(edit string) error {
		files := m.with(edit)
		for _, name := range []string{"server.conf", "sentinel.conf"} {
			m.write("next/"+name, string(files[name]))
		}
		after, err := m.readSetup(m.path("next"), files)
		require.NoError(t, err)
		return cmp.Or(m.checkPaths(m.installed(), after), m.checkDataDir(m.installed(), after))
	}
	for edit, reason := range map[string]string{
		"server.conf: dir $ROOT/home/redis":                      "server.conf: dir $ROOT/home/redis is in a home directory",
		"server.conf: dir $ROOT/to-home/redis":                   "resolves to $ROOT/home/redis",
		"server.conf: dir $ROOT/home/to-disk":                    "ProtectHome",
		"server.conf: dir $ROOT/to-tmp":                          "systemd erases",
		"server.conf: dir $ROOT/to-other":                        "belongs to another group",
		"server.conf: dir ../other":                              "belongs to another group",
		"server.conf: dir $ROOT/missing":                         "cannot write to dir",
		"server.conf: include $ROOT/tmp/file":                    "PrivateTmp",
		"server.conf: logfile $ROOT/var/log/redis.log":           "ProtectSystem",
		"server.env: SERVER=$ROOT/home/server":                   "server.env: $ROOT/home/server",
		"supervisor.conf: user-pass-file a=$ROOT/root/a.pass":    "ProtectHome",
		"sentinel.conf: tls-key-file $ROOT/to-home/tls.key":      "which " + sentinelUnit + " cannot access",
		"server.conf: dir $ROOT/disk\nlogfile $ROOT/disk/log":    "",
		"server.conf: logfile $ROOT/logs/a\npidfile $ROOT/tmp/p": "",
	} {
		err := check(edit)
		if reason == "" {
			require.NoError(t, err, edit)
			continue
		}
		require.ErrorContains(t, err, strings.ReplaceAll(reason, "$ROOT", m.prefix), edit)
	}
	m.replies["show gosentinel"] = "ProtectHome=no"
	require.NoError(t, check("server.conf: dir $ROOT/home/redis"))
}
