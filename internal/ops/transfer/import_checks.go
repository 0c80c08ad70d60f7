package transfer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/wire/syntax"
)

// This file checks that an import's copy is the data that the operator has confirmed.
//
// Rule: M-43.

// origin identifies the source's data.
type origin struct {
	RunID string `json:"run_id"`
	// ReplID and Offset are set once the group has caught up. A source takes a new ID for its first replica.
	ReplID string `json:"repl_id,omitempty"`
	Offset int64  `json:"offset,omitempty"`
}

// isContinuedBy accepts any source for the zero value, which an import of 0.4.0 has.
func (o origin) isContinuedBy(source *server) bool {
	switch o.ReplID {
	case "":
		return o.RunID == "" || o.RunID == source.info["run_id"]
	case source.info["master_replid2"]: // after a failover, or a restart from a snapshot
		return source.info.Number("second_repl_offset") > o.Offset
	}
	return source.position().replID == o.ReplID
}

var errOtherHistory = errors.New("the source has restarted or has another history than when the import began")

func (i *Importer) checkHistory() error {
	if i.marks.shared().Origin.isContinuedBy(i.source) {
		return nil
	}
	keys, _ := i.source.keys()
	copied, _ := i.master().keys()
	return fmt.Errorf("%w, so it may have lost data. It has %s now, and the group, which follows it, has %d. "+
		"To accept its present data, run the command with --replace and without --finish; otherwise use --abort", errOtherHistory, plural.Count(int(keys), "key"), copied)
}

// checkApplied finds commands that a replica has skipped, which its offset does not show.
func (i *Importer) checkApplied(ctx context.Context) error {
	for _, s := range i.servers {
		m, isMarked := i.marks[s]
		if !isMarked || s.rejectedCommands() <= m.Rejected {
			continue
		}
		rejected, err := i.skippedCommands(ctx, s, m)
		if err != nil {
			return fmt.Errorf("%s has rejected commands of the source, and the error counts cannot be compared: %w", s.address, err)
		}
		if rejected > 0 {
			return fmt.Errorf("%s has rejected %s of the source, such as a SELECT beyond its databases, so the copy is wrong; its log names them. "+
				"Run the command with --abort, correct the cause, and import again with --replace", s.address, plural.Count(int(rejected), "command"))
		}
	}
	return nil
}

// behaviourSettings are those that applications notice.
var behaviourSettings = strings.Fields("appendfsync appendonly busy-reply-threshold client-query-buffer-limit maxclients maxmemory maxmemory-policy notify-keyspace-events timeout")

// reportSettings lists the differences that matter, because an import copies no setting.
func (i *Importer) reportSettings(ctx context.Context) {
	theirs, sourceErr := i.source.settings(ctx)
	ours, _ := i.master().settings(ctx) // checkReplaceable has just read them
	if sourceErr != nil {
		i.Notice("The source denies CONFIG GET, so only its memory settings are compared.")
		theirs = map[string]string{"maxmemory": i.source.info["maxmemory"], "maxmemory-policy": i.source.info["maxmemory_policy"]}
	}
	for _, name := range slices.Sorted(maps.Keys(theirs)) {
		own, isKnown := ours[name]
		isAlias := strings.Contains(name, "ziplist") && theirs["hash-max-listpack-value"] != ""
		matters := slices.Contains(behaviourSettings, name) || loadingSetting.MatchString(name)
		if isKnown && matters && !isAlias && own != theirs[name] {
			i.Notice(fmt.Sprintf("Not copied: %s is %s on the source, and %s in %s.", name, syntax.RedisWord(theirs[name]), syntax.RedisWord(own), i.Name))
		}
	}
}

// isLoopback reports whether the address means another server on each host.
func (s *server) isLoopback(ctx context.Context) bool {
	host, _, _ := net.SplitHostPort(s.address)
	ips, _ := net.DefaultResolver.LookupIP(ctx, "ip", host) // the command has just connected to it
	return slices.ContainsFunc(ips, func(ip net.IP) bool { return ip.IsLoopback() || ip.IsUnspecified() })
}

// noMaster is an address to which no connection can succeed.
const noMaster = "127.0.0.1:0"

// disconnect ends the master's attempts after a failure, because each one makes the source fork.
func (i *Importer) disconnect(ctx context.Context, cause error) error {
	master := i.master()
	err := master.refresh(ctx)
	if err != nil || net.JoinHostPort(master.info["master_host"], master.info["master_port"]) != i.source.address {
		return cause // after Ctrl-C, the group continues to copy
	}
	err = master.follow(ctx, noMaster)
	if err != nil {
		return errors.Join(cause, err)
	}
	return fmt.Errorf("%w. The group has stopped following the source", cause)
}

// skippedCommands counts the rejections since the import began, except for module commands that have failed on the source too.
func (i *Importer) skippedCommands(ctx context.Context, s *server, before mark) (int64, error) {
	own, err := s.failures(ctx)
	if err != nil {
		return 0, err
	}
	rejected, failed := own.rejected-before.Rejected, own.failed.Since(before.Failed)
	if len(failed) == 0 {
		return rejected, nil
	}
	// The source is queried last, so that its counts cover every command that s has received.
	source, err := i.source.failures(ctx)
	// Extra errors excuse nothing here, because a source can have commands that the group does not know.
	return rejected - failed.SharedWith(source.failed), err
}

// checkRoom refuses to open a group that would reject every write. The master ignores maxmemory while
// it follows the source, so the data can outgrow that limit during the import.
//
// Rule: M-43.
func (i *Importer) checkRoom(ctx context.Context) error {
	master := i.master()
	limit, policy := master.info.Number("maxmemory"), master.info["maxmemory_policy"]
	if limit == 0 || strings.HasPrefix(policy, "allkeys") || master.dataMemory() <= limit {
		return nil
	}
	if strings.HasPrefix(policy, "volatile") {
		fits, err := (&owner{server: master}).canEvict(ctx, master.dataMemory()-limit)
		if fits || err != nil {
			return err
		}
	}
	return fmt.Errorf("too little memory: the data needs %s, and %s may use %s, so it would reject writes; "+
		"delete keys on the source, or run the command with --abort, raise maxmemory and import again",
		Megabytes(master.dataMemory()), master.address, Megabytes(limit))
}
