package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/ops/bootstrap"
	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/serverd"
	"gosentinel/internal/survey"
)

// This file has the agent's work on cluster nodes. For a group, which has none, it does nothing.
//
// Rule: M-101, M-103.

const (
	nodeDropIn = "apply-node.conf"
	// formingFile exists from a cluster's first installation until it is formed. With the suffix ".sN", it
	// applies only to that shard's node, because an empty node of another shard could erase its replica.
	formingFile = "forming"
)

func (h *agent) formingPath() string { return h.path(bootstrap.ConfigRoot, h.work, formingFile) }

func (h *agent) beginFormation() error {
	const text = "version 1\n"
	files := hostplan.Files{}
	if h.Forming {
		files[formingFile] = []byte(text)
		err := h.removeWorkFiles(serverd.RecreationFile) // a new cluster's epochs start again
		if err != nil {
			return err
		}
	}
	for _, shard := range h.Recreated {
		files[formingFile+"."+shard] = []byte(text)
	}
	if len(files) == 0 {
		return nil
	}
	return bootstrap.WriteFiles(h.root, h.work, nil, files)
}

func (h *agent) endFormation() error {
	err := h.recordRecreation(h.installed().servers)
	if err != nil {
		return err
	}
	return h.removeWorkFiles(formingFile)
}

// recordRecreation lets the supervisors of the recreated nodes recognize an old disk.
//
// Rule: M-105.
func (h *agent) recordRecreation(nodes []server) error {
	for _, node := range nodes {
		_, err := os.Stat(h.formingPath() + "." + node.Shard)
		if err != nil {
			continue
		}
		name := serverd.RecreationFile + "." + node.Shard
		err = bootstrap.WriteFiles(h.root, h.work, nil, hostplan.Files{name: node.RecreationRecord()})
		err = cmp.Or(err, h.root.Chmod(filepath.Join(h.work, name), 0o644))
		if err != nil {
			return err
		}
	}
	return nil
}

func (h *agent) removeWorkFiles(prefix string) error {
	paths, err := fs.Glob(h.root.FS(), filepath.Join(h.work, prefix+"*"))
	for _, path := range paths {
		err = errors.Join(err, h.root.RemoveAll(path))
	}
	return err
}

// nodeUnit returns the drop-in that turns an instance of the group's unit into a node, or "".
func (h *agent) nodeUnit(node server) string {
	if node.Shard == "" {
		return ""
	}
	const text = `# Written by gosentinel apply.
[Unit]
Wants=gosentinel@%[1]s.service gosentinel-backup@%[1]s.timer
After=gosentinel@%[1]s.service
[Service]
EnvironmentFile=
EnvironmentFile=%[2]s/server.env
ExecStartPre=
ExecStartPre=mkdir -p %[3]s
ExecStart=
ExecStart=/usr/bin/gosentinel server --profile %[2]s/supervisor.conf --master %[1]s/%[4]s --http %[5]s --forming-file %[6]s -- ${SERVER} %[2]s/%[7]s
StateDirectory=
StateDirectory=gosentinel-server/%[1]s
`
	dir := strconv.Quote(strings.NewReplacer("%", "%%", "$", "$$").Replace(node.Value("dir")))
	return fmt.Sprintf(text, h.Group, h.dir, dir, node.Shard, node.Probe, h.formingPath(), node.Config)
}

// dropNodes stops the nodes that next lacks. It renames their directories, because the cluster is about
// to forget the IDs in them.
func (h *agent) dropNodes(next hostplan.Files) error {
	dropped := h.current.NodesMissingFrom(next)
	if len(dropped) == 0 {
		return nil
	}
	err := h.removeUnits(dropped)
	if err != nil {
		return err
	}
	for _, node := range h.installed().servers {
		dir := node.Value("dir")
		_, missing := os.Lstat(dir)
		if slices.Contains(dropped, node.Server) && missing == nil {
			err = errors.Join(err, os.Rename(dir, dir+".moved-"+time.Now().UTC().Format("20060102T150405Z")))
		}
	}
	return err
}

func (h *agent) removeUnits(nodes []hostplan.Server) error {
	for _, node := range nodes {
		unit := h.unitOf(node)
		_, err := h.systemctl("disable --now " + unit)
		if err != nil {
			return err
		}
		err = errors.Join(h.writeDropIn(unit, nodeDropIn, ""), h.writeDropIn(unit, dataDropIn, ""))
		if err != nil {
			return err
		}
	}
	return nil
}

// checkNodes completes the plan of a cluster's host.
func (h *agent) checkNodes(ctx context.Context, p *Plan, before, after setup, state hostplan.State) error {
	if after.files.Nodes() == nil {
		return nil
	}
	program := h.programVersion(ctx, after.files)
	if program.Known() && program.Major < 7 {
		return fmt.Errorf("server.env: a cluster needs Redis 7.0 or later, or Valkey, and this host has %s", program)
	}
	p.Nodes = map[string]*hostplan.DataChange{}
	for _, node := range after.servers {
		_, err := os.Stat(h.formingPath() + "." + node.Shard)
		switch {
		case err == nil:
			p.Recreated = append(p.Recreated, node.Shard) // its table may be that of the empty node
		case node.HasJoined():
			p.Tables = append(p.Tables, node.Shard)
		}
		k := slices.IndexFunc(before.servers, func(present server) bool { return present.Shard == node.Shard })
		if k < 0 {
			continue
		}
		present := before.servers[k]
		if present.HasTable() && !node.HasTable() {
			return fmt.Errorf("server.conf: the node of %s would lose its identity in %s. Mount the new disk at the present dir instead, one stopped host at a time",
				node.Shard, present.Value("dir"))
		}
		// The host may have other masters, so each shard's larger node counts.
		change := *p.Data
		change.State, change.Usage = hostplan.State{Host: state.Host, ServerReady: state.Of(node.Server).Ready}, before.usage(ctx, present)
		p.Nodes[node.Shard] = &change
	}
	_, err := os.Stat(h.formingPath())
	p.MayForm = err == nil || (p.IsNew && p.Tables == nil)
	p.Risk = hostplan.MemoryRisk(before.memory(), after.memory(), h.totalMemory())
	return nil
}

// memory is the sum of the servers' limits.
func (s setup) memory() int64 { return s.storage().MaxMemory * int64(len(s.servers)) }

// totalMemory returns 0 if it is unknown.
func (h *agent) totalMemory() int64 {
	text, _ := os.ReadFile(h.path("/proc/meminfo"))
	var kilobytes int64
	_, _ = fmt.Sscanf(string(text), "MemTotal: %d", &kilobytes)
	return kilobytes << 10
}

// askAsAdmin sends the commands of the request. Each gets a reply or an error.
func (h *agent) askAsAdmin(ctx context.Context) (replies []Reply) {
	s := h.installed()
	for _, command := range h.Commands {
		value, err := s.askAsAdmin(ctx, h.Host, command)
		reply := Reply{Value: value}
		if err != nil {
			reply.Error = survey.Reason(err)
		}
		replies = append(replies, reply)
	}
	return replies
}

func (s setup) askAsAdmin(ctx context.Context, host string, command Command) (value any, err error) {
	k := slices.IndexFunc(s.servers, func(node server) bool { return cmp.Or(node.Shard, groupServer) == command.Shard })
	if (len(s.servers) == 0 && !s.files.IsWitness()) || (k < 0 && command.Shard != "") {
		return nil, errors.New("the host has no usable configuration for that node")
	}
	if command.Shard == "" {
		return s.askWithAdminLogin(ctx, s.sentinelEndpoint(host), command.Words...)
	}
	return s.askWithAdminLogin(ctx, s.endpointOf(s.servers[k]), command.Words...)
}

// sentinelEndpoint returns the address at which the Sentinel's peers reach it. A witness has no server.
func (s setup) sentinelEndpoint(host string) endpoint {
	if len(s.servers) > 0 {
		host, _, _ = net.SplitHostPort(s.serverEndpoint().address)
	}
	settings := &s.sentinel.Settings
	return endpoint{net.JoinHostPort(host, strconv.Itoa(cmp.Or(settings.TLS.Port, settings.Port))), settings.TLS.Port != 0}
}

func (s setup) askWithAdminLogin(ctx context.Context, to endpoint, command ...string) (value any, err error) {
	err = errors.New("admin.pass is missing")
	for _, password := range hostplan.Passwords(s.files["admin.pass"]) {
		value, err = s.ask(ctx, to, conf.Login{User: "admin", Password: password}, command...)
		if survey.Code(err) != "WRONGPASS" {
			break
		}
	}
	return value, err
}
