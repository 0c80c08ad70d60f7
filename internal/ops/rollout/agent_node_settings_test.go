package rollout

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/bootstrap"
	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/rules/cluster"
)

// nodeSetup reads the files of a host with nodes on these ports. lines begin at line 3 of server.conf.
func (m *testMachine) nodeSetup(lines string, ports ...int) setup {
	dir, data, portSetting := m.path("next"), m.path(bootstrap.DataRoot, "m"), "port"
	if strings.Contains(lines, "tls-cluster yes") {
		portSetting = "tls-port"
	}
	files := hostplan.Files{
		"server.env": m.files["server.env"], "sentinel.conf": m.files["sentinel.conf"],
		"server.conf": fmt.Appendf(nil, "bind 127.0.0.1\ndir %s\n%s\n", data, strings.ReplaceAll(lines, "$ROOT", m.prefix)),
	}
	for k, port := range ports {
		files[fmt.Sprintf("s%d.conf", k+1)] = fmt.Appendf(nil, "#gosentinel probe no\ninclude %s/server.conf\n%s %d\ndir %s/s%d\n", dir, portSetting, port, data, k+1)
	}
	for name, text := range files {
		m.write("next/"+name, string(text))
	}
	s, err := m.readSetup(dir, files)
	require.NoError(m.t, err)
	return s
}

// Rule: M-104.
func TestSettingsThatNodesCannotShare(t *testing.T) {
	m := installedMachine(t)
	m.replies["show gosentinel"] = "PrivateTmp=yes"
	m.write("next/own.conf", "cluster-announce-ip 127.0.0.1\nUnixSocket /run/s\n")
	m.write(bootstrap.DataRoot+"/m/relative.conf", "include "+m.path("next/ow*.conf")+"\n")
	const tls = "\nport 0\ntls-port 7000\ntls-cluster yes\ntls-replication yes"
	for lines, refusal := range map[string]string{
		"unixsocket /run/s":                                "server.conf:3: unixsocket cannot be set for all nodes, because the nodes of s1 and s2 would both use /run/s;",
		"unixsocket /run/a\nunixsocket /run/s":             "server.conf:4: unixsocket",
		"include $ROOT/next/own.conf":                      "own.conf:2: unixsocket",
		"include relative.conf":                            "own.conf:2: unixsocket",
		"cluster-config-file ../nodes.conf":                "server.conf:3: cluster-config-file",
		"cluster-config-file $ROOT/tmp/nodes.conf":         "server.conf:3: cluster-config-file",
		"appenddirname ..":                                 "server.conf:3: appenddirname",
		"cluster-port 16000":                               "would both use port 16000",
		"tls-port 6379":                                    "server.conf:3: tls-port",
		tls + "\nport 6379":                                "server.conf:8: port",
		"cluster-announce-port 7001":                       "the node of s2 would announce port 7001, but listens on 7002",
		"cluster-announce-bus-port 17001":                  "the node of s2 would announce port 17001, but listens on 17002",
		"cluster-announce-client-port 7000":                "server.conf:3: cluster-announce-client-port",
		"cluster-announce-ip ::2\nreplica-announce-ip ::1": "server.conf:3: cluster-announce-ip",
		"slave-announce-port 7000":                         "server.conf:3: slave-announce-port",
		"cluster-announce-tls-port 7000" + tls:             "server.conf:3: cluster-announce-tls-port",
		"cluster-announce-client-tls-port 7000" + tls:      "server.conf:3: cluster-announce-client-tls-port",

		"port 7000\ncluster-port 0\ncluster-announce-port 0":             "",
		"unixsocket /run/s\nunixsocket \"\"":                             "",
		"unixsocket $ROOT/tmp/s":                                         "",
		"pidfile $ROOT/p\nlogfile $ROOT/l\ncluster-announce-hostname h":  "",
		"cluster-config-file table\nappenddirname aof\ndbfilename d.rdb": "",
		"cluster-announce-tls-port 7000":                                 "",
		"cluster-announce-client-port 7000" + tls:                        "",
	} {
		err := m.checkNodeSettings(t.Context(), m.nodeSetup(lines, 7001, 7002))
		if refusal == "" {
			require.NoError(t, err, lines)
			continue
		}
		require.ErrorContains(t, err, refusal, lines)
	}
	alone := m.nodeSetup("unixsocket /run/s\ncluster-port 16000\ncluster-announce-bus-port 16000\ncluster-announce-port 7001", 7001)
	require.NoError(t, m.checkNodeSettings(t.Context(), alone), "the only node of a host")

	node := m.nodeSetup("cluster-announce-port 7000"+tls, 7001).servers[0]
	for isRedis70, want := range map[bool]string{true: "cluster-announce-port", false: ""} {
		setting, _ := wrongAnnouncement(node, isRedis70)
		require.Equal(t, want, setting)
	}
}

// Rule: M-63.
func TestBusPortMustBeFree(t *testing.T) {
	m := installedMachine(t)
	bus := m.bed.Port()
	taken, err := net.Listen("tcp", fmt.Sprint(loopback, ":", bus))
	require.NoError(t, err)
	defer taken.Close()
	s := m.nodeSetup(fmt.Sprint("cluster-port ", bus), m.port)
	require.ErrorContains(t, checkPorts(setup{sentinel: s.sentinel}, s, hostplan.State{}), fmt.Sprintf("needs port %d, which another service uses", bus))
	require.NoError(t, checkPorts(s, s, hostplan.State{ServerRuns: true}), "the node itself has it")
	require.Equal(t, 7001+cluster.BusAbove, m.nodeSetup("", 7001).servers[0].busPort())
}
