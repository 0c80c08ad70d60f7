package advice

import (
	"strings"

	"gosentinel/internal/base/plural"
)

// Contact is what a Sentinel's connections show about the processes that are down on a host.
type Contact uint8

// The kinds of contact. Of a host's processes, the one with the greatest decides the first step.
const (
	Silent  Contact = iota // no connection has failed, so a process hangs or the host has just been lost
	Refused                // the host is up, and the processes are not running
	NoRoute                // connections time out, so the processes may be running
)

// Server is a server of a master or shard.
type Server struct{ Address, Master string }

// Absence lists the servers and Sentinels of one group that are down on one host.
type Absence struct {
	Group
	Host      string
	Servers   []Server
	Sentinels []string // host:port
	Contact   Contact
}

func (a Absence) count() int { return len(a.Servers) + len(a.Sentinels) }

// systemctl applies a verb to the units of the processes.
func (a Absence) systemctl(verb ...string) string {
	words := append([]string{"sudo", "systemctl"}, verb...)
	if a.Sentinels != nil {
		words = append(words, a.SentinelUnit())
	}
	for _, s := range a.Servers {
		words = append(words, a.ServerUnit(s.Master))
	}
	return Command(words...)
}

// StartStep says how to bring the processes back.
func (a Absence) StartStep() string {
	them := plural.Form(a.count(), "it", "them")
	switch {
	case a.Deployment == Chart && a.Contact == Silent:
		return "Run " + kubectl(a.Host, "describe", "pod") + ". If its node is up, and no slow command is running, the pod hangs: run " + kubectl(a.Host, "delete", "--grace-period", "1", "pod")
	case a.Deployment == Chart:
		return "If Kubernetes does not restart " + them + ", run " + kubectl(a.Host, "describe", "pod")
	case a.Contact == NoRoute:
		return "Start host " + a.Host + ", or repair the network to it"
	case a.Contact == Refused && a.Deployment == Init && a.Servers != nil:
		// A server's unit starts only once the group has a master, which can need the other hosts' servers.
		return "On host " + a.Host + ", run " + a.systemctl("start", "--no-block")
	case a.Contact == Refused && a.Deployment == Init:
		return "On host " + a.Host + ", run " + a.systemctl("start")
	case a.Contact == Refused:
		return "Start " + them + " on host " + a.Host
	}
	restart := "restart " + them + " there"
	if a.Deployment == Init {
		// systemctl restart would wait ten minutes for a server that hangs.
		restart = "run " + a.systemctl("kill", "-s", "KILL") + " there; systemd then restarts " + them
	}
	return "Check that host " + a.Host + " is up and reachable. If it is, and no slow command is running, " + restart
}

// NextStep adds to StartStep how to remove processes that will not return.
func (a Absence) NextStep() string {
	start := a.StartStep()
	switch a.Deployment {
	case Chart:
		return start + ". If its node is gone permanently, " + kubernetesGuide("Replace a lost node")
	case Init:
		// forget would leave the host in the group's files, so the next apply would fail on it.
		step := start + ". If the host is gone permanently, replace it where the group's directory is: run " + Gosentinel("init", a.Name, "--add", "NEW_HOST") +
			", " + Gosentinel("init", a.Name, "--remove", a.Host) + " and then " + Gosentinel("apply", a.Name)
		if a.Servers == nil && !a.IsCluster {
			step += ". If that host is a witness, use --add --witness NEW_HOST"
		}
		return step
	}
	var commands []string
	// Sentinels come first, because every known Sentinel must acknowledge the removal of a replica.
	for _, address := range a.Sentinels {
		commands = append(commands, Gosentinel("forget", "sentinel", "--all", address))
	}
	for _, s := range a.Servers {
		commands = append(commands, Gosentinel("forget", "replica", a.Name, s.Address))
	}
	return start + ". If " + plural.Form(a.count(), "it was", "they were") + " removed permanently, run " + strings.Join(commands, " and ")
}
