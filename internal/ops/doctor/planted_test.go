package doctor

import (
	"time"

	"gosentinel/internal/rules/health"
)

// planted is a change of sound facts, and what is then told, with commas between; "" = nothing.
type planted struct {
	change func(f *Facts)
	want   string
}

// ofSentinels are changes of who decides.
var ofSentinels = []planted{
	{func(f *Facts) {
		all(f, func(m *Master) { m.QuorumOK, m.Quorum = false, "NOQUORUM 1 usable Sentinels" })
	}, "error quorum-now mm"},
	{func(f *Facts) { f.Sentinels[2] = Sentinel{Address: "10.0.1.3:26379", Refusal: "connection refused"} }, "error sentinel-unreachable 10.0.1.3:26379"},
	{func(f *Facts) {
		f.Sentinels = f.Sentinels[:2]
		all(f, func(m *Master) { m.Sentinels = m.Sentinels[:1] })
	}, "warning few-sentinels mm"},
	{func(f *Facts) {
		all(f, func(m *Master) {
			m.Sentinels = append(m.Sentinels, Fields{"ip": "10.0.1.4", "port": "26379", "flags": "sentinel"})
		})
	}, "info even-sentinels mm"},
	{func(f *Facts) { all(f, func(m *Master) { m.Fields["quorum"], m.QuorumOK = "4", false }) }, "error quorum-setting mm"},
	{func(f *Facts) { all(f, func(m *Master) { m.Fields["quorum"] = "3" }) }, "warning quorum-setting mm"},
	{func(f *Facts) { all(f, func(m *Master) { m.Fields["quorum"] = "1" }) }, "warning quorum-setting mm"},
	{func(f *Facts) {
		f.Sentinels = f.Sentinels[:1]
		peers(f, 2, func(p Fields) { p["ip"] = "10.0.1.1" })
	}, "error one-host mm"},
	{func(f *Facts) { peers(f, 2, func(p Fields) { p["ip"] = "10.0.0.1" }) }, ""}, // one beside the master is usual
	{func(f *Facts) { f.Sentinels[1].Masters[0].Fields["config-epoch"] = "6" }, "error disagree-master mm"},
	{func(f *Facts) { f.Sentinels[1].Masters[0].Fields["quorum"] = "3" }, "warning quorum-setting mm, warning disagree-settings mm"},
	{func(f *Facts) { f.Sentinels[1].Masters[0].Fields["failover-timeout"] = "1" }, "warning disagree-settings mm"},
	{func(f *Facts) {
		for i := range f.Sentinels {
			for _, name := range []string{"nn", "oo"} {
				m := f.Sentinels[i].Masters[0]
				m.Name, m.Fields, m.Replicas = name, with(m.Fields, "port", name), nil
				m.Replicas = []Fields{{"ip": "10.0.9.1", "port": name, "slave-priority": "1"}, {"ip": "10.0.9.2", "port": name, "slave-priority": "1"}}
				f.Sentinels[i].Masters = append(f.Sentinels[i].Masters, m)
			}
		}
		f.Sentinels[2].Masters = f.Sentinels[2].Masters[:2]
	}, "warning disagree-settings oo"},
	{func(f *Facts) {
		f.Sentinels = f.Sentinels[:2]
		peers(f, 3, func(p Fields) { p["flags"], p["last-hello-message"] = "s_down,sentinel", "600001" })
	}, "warning few-sentinels mm, warning stale-sentinels mm at 10.0.1.1:26379, warning stale-sentinels mm at 10.0.1.2:26379"},
	{func(f *Facts) {
		all(f, func(m *Master) { m.Sentinels = append(m.Sentinels, Fields{"ip": "10.0.1.4", "port": "0"}) })
	}, "error stale-sentinels mm at 10.0.1.1:26379, error stale-sentinels mm at 10.0.1.2:26379, error stale-sentinels mm at 10.0.1.3:26379"},
	{func(f *Facts) {
		peers(f, 3, func(p Fields) { p["flags"], p["last-hello-message"] = "s_down,sentinel", "599000" })
		f.Sentinels[2].Open = true
	}, "error sentinel-unreachable 10.0.1.3:26379, warning open-sentinel 10.0.1.3:26379"},
}

// ofInstances are changes of who is watched.
var ofInstances = []planted{
	{func(f *Facts) {
		m := &f.Sentinels[0].Masters[0]
		m.Replicas = append(m.Replicas, Fields{"ip": "10.0.0.9", "port": "6379", "flags": "s_down,slave", "slave-priority": "100", "s-down-time": "3600000"})
	}, "warning stale-replicas mm at 10.0.1.1:26379"},
	{func(f *Facts) {
		for i := range f.Sentinels {
			m := f.Sentinels[i].Masters[0]
			m.Name = "nn"
			f.Sentinels[i].Masters = append(f.Sentinels[i].Masters, m)
		}
	}, "error crossed-masters 10.0.0.1:6379"},
	{func(f *Facts) { peers(f, 2, func(p Fields) { p["ip"] = "127.0.0.1" }) }, "error announced-loopback 127.0.0.1:26379"},
	{func(f *Facts) { peers(f, 2, func(p Fields) { p["ip"] = "0.0.0.0" }) }, "error announced-loopback 0.0.0.0:26379"},
	{func(f *Facts) { f.Instances[0].Info["slave1"] = "ip=172.17.0.3,port=6379" }, "error announced-replica 10.0.0.3:6379"},
	{func(f *Facts) {
		f.Names = []Name{{Host: "redis-3", Answers: [][]string{{"10.0.0.3"}}}}
		replicas(f, func(r Fields, _ *Standing) {
			if r["ip"] == "10.0.0.3" {
				r["ip"] = "redis-3"
			}
		})
	}, "warning mixed-names mm"},
	{func(f *Facts) {
		f.Names = []Name{{Host: "a", Slowest: 200 * time.Millisecond, Answers: [][]string{{"1.1.1.1"}, {"1.1.1.1"}}}, {Host: "b", Slowest: 201 * time.Millisecond}, {Host: "c", Failure: "no such host"},
			{Host: "d", Answers: [][]string{{"1.1.1.1", "1.1.1.2"}}}, {Host: "e", Answers: [][]string{{"1.1.1.1"}, {"1.1.1.2"}}}}
	}, "warning dns b, warning dns c, warning dns d, warning dns e"},
	{func(f *Facts) {
		replicas(f, func(_ Fields, s *Standing) { s.Fit, s.Because = false, "its link is down" })
	}, "error no-candidate mm"},
	{func(f *Facts) { // the replicas respond, but reply to PING with MISCONF
		replicas(f, func(r Fields, s *Standing) { r["flags"], s.Fit, s.Because = "s_down,slave", false, "it is down" })
		for i := range f.Instances[1:] {
			f.Instances[i+1].Resources = &health.Resources{PersistenceError: "append-only file"}
		}
	}, "error no-candidate mm, error persistence 10.0.0.2:6379, error persistence 10.0.0.3:6379"},
	{func(f *Facts) {
		replicas(f, func(_ Fields, s *Standing) { s.Fit = s.Replica == "10.0.0.2:6379" })
	}, "warning no-candidate mm"},
	{func(f *Facts) {
		replicas(f, func(r Fields, s *Standing) { r["slave-priority"], s.Fit = "0", false })
	}, "error priority-zero mm"},
	{func(f *Facts) { // their supervisors have stopped them
		replicas(f, func(r Fields, s *Standing) { r["slave-priority"], r["flags"], s.Fit = "0", "s_down,slave", false })
		for i := range f.Instances[1:] {
			f.Instances[i+1] = Instance{Master: "mm", Address: f.Instances[i+1].Address, Refusal: "connection refused"}
		}
	}, "warning server-unreachable 10.0.0.2:6379, warning server-unreachable 10.0.0.3:6379, error no-candidate mm"},
	{func(f *Facts) {
		all(f, func(m *Master) { m.Replicas[1]["master-host"] = "10.0.0.2" })
	}, "warning cascade 10.0.0.3:6379"},
	{func(f *Facts) { all(f, func(m *Master) { m.Replicas[1]["role-reported"] = "master" }) }, "error two-masters 10.0.0.3:6379"},
	{func(f *Facts) { f.Instances[1].Info["master_replid"] = "b" }, "error other-data-set 10.0.0.2:6379"},
	{func(f *Facts) { f.Instances[0].Info["master_replid"], f.Instances[0].Info["master_replid2"] = "b", "a" }, ""},
	{func(f *Facts) { f.Instances[1].Config["replica-read-only"] = "no" }, "warning writable-replica 10.0.0.2:6379"},
	{func(f *Facts) { f.Instances[0].Config["masterauth"] = "" }, "error rejoin-auth 10.0.0.1:6379"},
	{func(f *Facts) { f.Instances[0].Config["masterauth"] = "#other" }, "error rejoin-auth 10.0.0.1:6379"},
	{func(f *Facts) {
		for i := range f.Instances {
			f.Instances[i].Config["requirepass"] = HiddenPassword
		}
		f.Instances[0].Config["masterauth"] = ""
	}, "error rejoin-auth 10.0.0.1:6379"},
	{func(f *Facts) {
		f.Instances[0].Config["masterauth"], f.Instances[0].Config["masteruser"] = "#other", "replica"
	}, ""},
	{func(f *Facts) {
		replicas(f, func(r Fields, _ *Standing) {
			if r["ip"] == "10.0.0.2" {
				r["flags"] = "s_down,slave"
			}
		})
	}, "error sentinel-auth 10.0.0.2:6379"},
	{func(f *Facts) {
		f.Instances[1].Barred, f.Instances[1].Rights = "WRONGPASS invalid username-password pair", nil
	}, "error sentinel-auth 10.0.0.2:6379"},
	{func(f *Facts) { f.Instances[1].Rights[0].Answer = "NOPERM this user has no permissions" }, "error sentinel-acl 10.0.0.2:6379"},
	{func(f *Facts) { f.Instances[1].Rights[0].Answer = "ERR unknown command 'SLAVEOF'" }, "error renamed-commands 10.0.0.2:6379"},
	{func(f *Facts) { peers(f, 3, func(p Fields) { p["flags"] = "s_down,sentinel" }) }, "error sentinel-unreachable 10.0.1.3:26379"},
	{func(f *Facts) {
		peers(f, 3, func(p Fields) { p["flags"], p["last-ok-ping-reply"] = "s_down,sentinel", "9000" })
	}, "error peer-auth 10.0.1.3:26379"},
	{func(f *Facts) { f.Sentinels[0].Open = true }, "warning open-sentinel 10.0.1.1:26379"},
	{func(f *Facts) { f.Sentinels[0].Open, f.File.DenyScripts = true, false }, "error open-sentinel 10.0.1.1:26379"},
	{func(f *Facts) { f.Sentinels[0].Open, f.Sentinels[0].Exposed = true, "" }, ""},
	{func(f *Facts) { f.Instances[2].Config["min-replicas-max-lag"] = "0" }, "warning unfenced mm"},
	{func(f *Facts) { f.Instances[2].Config["min-replicas-to-write"] = "2" }, "warning writes-refused mm"},
	{func(f *Facts) { f.Instances[0].Info["min_slaves_good_slaves"] = "0" }, "error writes-refused mm"},
	{func(f *Facts) { f.Instances[0].Info["min_slaves_good_slaves"] = "1" }, ""},
	{func(f *Facts) {
		f.Instances[0].Info["loading"], f.Instances[0].Info["master_replid"], f.Instances[0].Info["min_slaves_good_slaves"] = "1", "new", "0"
		replicas(f, func(_ Fields, s *Standing) { s.Fit = false })
	}, "error master-loading mm"},
	{func(f *Facts) {
		all(f, func(m *Master) {
			m.Replicas[0]["flags"], m.Standings[0].Fit, m.TLSFailures = "s_down,slave", false, map[string]string{"10.0.0.2:6379": "possible TLS mismatch"}
		})
	}, "error tls-mismatch 10.0.0.2:6379"},
	{func(f *Facts) { // it does not respond to doctor either, so it may be stalled
		f.Instances[1] = Instance{Address: "10.0.0.2:6379", Master: "mm", Refusal: "i/o timeout"}
		all(f, func(m *Master) { m.TLSFailures = map[string]string{"10.0.0.2:6379": "possible TLS mismatch"} })
	}, ""},
	{func(f *Facts) {
		f.Sentinels[2] = Sentinel{Address: "10.0.1.3:26379", Refusal: "EOF", Mismatch: "TLS mismatch"}
		peers(f, 3, func(p Fields) { p["flags"] = "s_down,sentinel" })
	}, "error tls-mismatch 10.0.1.3:26379"},
	{func(f *Facts) { f.Instances[2].Config["min-replicas-to-write"] = "0" }, "warning unfenced mm"},
	{func(f *Facts) { f.Instances[2].Config["save"] = "" }, "error empty-restart 10.0.0.3:6379"},
	{func(f *Facts) {
		f.Instances[2].Config["save"], f.File.RebootPeriod = "", map[string]time.Duration{"mm": time.Second}
	}, ""},
	{func(f *Facts) { f.Instances[2].Info["latest_fork_usec"] = "3000001" }, "warning down-after mm"},
	{func(f *Facts) { all(f, func(m *Master) { m.Fields["down-after-milliseconds"] = "4999" }) }, "warning down-after mm"},
	{func(f *Facts) { all(f, func(m *Master) { m.Fields["down-after-milliseconds"] = "5000" }) }, ""},
	{func(f *Facts) { // Kvrocks has neither setting
		f.Instances[0].Rate = 15888
		delete(f.Instances[0].Config, "repl-backlog-size")
		delete(f.Instances[0].Config, "min-replicas-to-write")
	}, ""},
	{func(f *Facts) { f.Instances[0].Rate = 15888 }, "warning backlog 10.0.0.1:6379"},
	{func(f *Facts) { f.Instances[0].Rate = 15887 }, ""},
	{func(f *Facts) {
		all(f, func(m *Master) { m.Fields["parallel-syncs"] = "2" })
		f.Instances[2].Config["replica-serve-stale-data"] = "no"
	}, "warning full-parallel mm"},
}

// ofProcesses are changes of what runs.
var ofProcesses = []planted{
	{func(f *Facts) { f.Sentinels[0].Info["gosentinel_save_error"] = "no space left" }, "error save-failing 10.0.1.1:26379"},
	{func(f *Facts) { f.File.Unwritable = "not its owner" }, "error save-failing /etc/redis/sentinel.conf"},
	{func(f *Facts) {
		f.Sentinels[0].BadScripts = []string{"/x"}
		f.Sentinels[0].Scripts = []Fields{{"retry-num": "2"}}
		f.Sentinels[1].Scripts = []Fields{{"retry-num": "1"}}
		f.Sentinels[2].Info["sentinel_scripts_queue_length"] = "64"
	}, "error scripts 10.0.1.1:26379, warning scripts 10.0.1.1:26379, warning scripts 10.0.1.3:26379"},
	{func(f *Facts) {
		f.Sentinels[0].Proxies = []Fields{{"id": "app", "state": "writes", "sentinels": "3", "connected-sentinels": "2"}}
	}, ""},
	{func(f *Facts) {
		f.Sentinels[0].Proxies = []Fields{{"id": "app", "state": "rests", "sentinels": "3", "connected-sentinels": "1"}}
	}, "warning proxies 10.0.1.1:26379"},
	{func(f *Facts) { f.Sentinels[0].Proxies = []Fields{{"id": "app", "state": "no master is known"}} }, "error proxies 10.0.1.1:26379"},
	{func(f *Facts) { f.Sentinels[0].Info["sentinel_tilt"] = "1" }, "warning tilt 10.0.1.1:26379"},
	{func(f *Facts) { f.Sentinels[0].Info["sentinel_total_tilt"] = "2" }, "warning tilt 10.0.1.1:26379"},
	{func(f *Facts) { f.Instances[0].Clock.Ahead = -1010 * time.Millisecond }, "warning clock 10.0.0.1:6379"},
	{func(f *Facts) { f.Instances[0].Clock = Clock{true, -1010 * time.Millisecond, 50 * time.Millisecond} }, ""},
	{func(f *Facts) {
		f.TLS = []Certificate{{Address: "a", Expires: expiresNow - 1}, {Address: "b", Expires: expiresSoon - 1}, {Address: "c", Expires: expiresSoon}, {Address: "d", Failure: "unknown authority"}}
	}, "error tls-expiry a, warning tls-expiry b, error tls-expiry d"},
	{func(f *Facts) { f.Instances[0].Info["connected_clients"] = "81" }, "warning connections 10.0.0.1:6379"},
	{func(f *Facts) { f.Instances[0].Info["redis_version"] = "7.0.15" }, "info versions instances"},
	{func(f *Facts) { f.Sentinels[2].Version = "redis 7.0.15" }, "info versions Sentinels"},
}
