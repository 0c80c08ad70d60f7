// Package advice words the steps that findings suggest, for each kind of deployment. A step consists of
// sentences without a final period. Its commands are in backticks and complete, so that they can be pasted.
//
// Rule: O-142.
package advice

import (
	"strings"

	"gosentinel/internal/rules/membership"
	"gosentinel/internal/wire/syntax"
)

// Deployment says how a group's processes are started and configured.
type Deployment string

// The kinds of deployment.
const (
	SelfManaged Deployment = "self-managed"
	Init        Deployment = "init" // on hosts with systemd
	Chart       Deployment = "helm"
)

// SupervisedAt returns the deployment of a server that init or the chart has set up on a host.
func SupervisedAt(host string) Deployment {
	if _, _, isPod := membership.ParsePodName(host); isPod {
		return Chart
	}
	return Init
}

// Group is a master with its replicas, or a whole cluster.
type Group struct {
	Name       string
	IsCluster  bool
	Deployment Deployment
}

// Separator stands between a cause and its step, and between the sentences of a step.
const Separator = ". "

// Sentences appends a step, which may be "", to a text.
func Sentences(text, step string) string {
	if step == "" {
		return text
	}
	return text + Separator + step
}

// Command quotes the words of a command for a shell.
func Command(words ...string) string {
	quoted := make([]string, len(words))
	for k, word := range words {
		// A backtick would end the command in the text. ShellWord has put such a word in single quotes.
		quoted[k] = strings.ReplaceAll(syntax.ShellWord(word), "`", `'"$(printf '\140')"'`)
	}
	return "`" + strings.Join(quoted, " ") + "`"
}

const program = "gosentinel"

// Gosentinel is a Command of this program.
func Gosentinel(args ...string) string { return Command(append([]string{program}, args...)...) }

// SentinelUnit is the systemd unit of the Sentinel and the proxy of a group from init.
func (g Group) SentinelUnit() string { return "gosentinel@" + g.Name }

// ServerUnit is the systemd unit of a server of one master. A shard's name is CLUSTER/LABEL.
func (g Group) ServerUnit(master string) string {
	return "gosentinel-server@" + strings.Replace(master, g.Name+"/", g.Name+".", 1)
}

// kubectl is a command that ends with the pod of a host.
func kubectl(host string, args ...string) string {
	pod, namespace, _ := membership.ParsePodName(host)
	return Command(append(append([]string{"kubectl"}, args...), pod, "-n", namespace)...)
}

func kubernetesGuide(section string) string { return `see "` + section + `" in the Kubernetes guide` }

// ReadLog says how to read the log of a master's server on a host.
func (g Group) ReadLog(master, host string) string {
	switch g.Deployment {
	case Init:
		return "read the server's log with " + Command("sudo", "journalctl", "-eu", g.ServerUnit(master)) + " on host " + host
	case Chart:
		return "read the server's log with " + kubectl(host, "logs")
	}
	return "read the server's log on host " + host
}

// ProxyLog is the step for an embedded proxy that has no other. host is "" if it is unknown.
func (g Group) ProxyLog(host string) string {
	if g.Deployment != Init || host == "" {
		return "Read the proxy's messages in the log of its Sentinel"
	}
	return "Read the proxy's messages with " + Command("sudo", "journalctl", "-eu", g.SentinelUnit()) + " on host " + host
}

// RestartProxy is the step for an embedded proxy whose process does not respond.
func (g Group) RestartProxy(host string) string {
	if g.Deployment != Init || host == "" {
		return g.ProxyLog(host) + ", and restart that Sentinel if there are none"
	}
	return g.ProxyLog(host) + ". If there are none, restart the Sentinel on host " + host + " with " + Command("sudo", "systemctl", "restart", g.SentinelUnit())
}

// FreeSpace is the step for a full disk. dir describes the server's data directory.
func (g Group) FreeSpace(host, dir string) string {
	if g.Deployment == Chart {
		return "Raise the value persistence.size; " + kubernetesGuide("Grow the volumes")
	}
	return "On host " + host + ", free space on the file system of " + dir
}

// RaiseMemory is the step for a master that is at or near maxmemory.
func (g Group) RaiseMemory() string {
	switch g.Deployment {
	case Init:
		return "Delete keys, or add memory to the hosts or raise maxmemory in server.conf in the group's directory, and run " + Gosentinel("apply", g.Name)
	case Chart:
		return "Delete keys, or raise the value server.resources.limits.memory, of which maxmemory is a share; " + kubernetesGuide("Upgrade and scale")
	}
	return "Delete keys, or raise maxmemory on every server"
}

// LimitMemory is the step for a group from init that has no maxmemory.
func (g Group) LimitMemory() string {
	return "Run " + Gosentinel("apply", g.Name) + ", which sets a limit or reports why it cannot"
}

// HowToChange completes advice about a setting. It is "" unless the group keeps its settings in shared files.
//
// Rule: M-58.
func (g Group) HowToChange() string {
	switch g.Deployment {
	case Init:
		return "To change a setting, edit it in the group's directory and run " + Gosentinel("apply", g.Name)
	case Chart:
		return "To change a setting, edit the chart's values; " + kubernetesGuide("Upgrade and scale")
	}
	return ""
}

// Renew is the step for a Sentinel's certificate that expires.
func (g Group) Renew() string {
	switch g.Deployment {
	case Init:
		return "Run " + Gosentinel("init", g.Name, "--renew") + " and " + Gosentinel("apply", g.Name)
	case Chart:
		return "Renew the Secret of the value tls.existingSecret, or check the issuer of tls.certManager; the pods reload it automatically"
	}
	return "Replace the certificate and key files; the Sentinel reloads them automatically"
}
