package serverd

import (
	"context"
	"strings"

	"gosentinel/internal/rules/membership"
	"gosentinel/internal/survey"
	"gosentinel/internal/wire/reply"
)

// This file changes settings while the server starts or stops. No file receives them, so a restart
// after a crash begins with the operator's values.

const (
	compressionSetting = "rdbcompression"
	// vectorSetting makes VADD with CAS run like any other command. Redis 8.6 and 8.8 otherwise crash
	// when they load that command from an append-only file.
	vectorSetting = "vset-force-single-threaded-execution"
)

// permitVectorReplay runs before the server starts.
//
// Rule: M-36.
func (s *supervisor) permitVectorReplay(ctx context.Context) {
	files, _ := s.data.files.appendOnly() // chooseData has reported the error
	loadsAppendOnly := s.config.persistence() == membership.AppendOnlyFile && len(files) > 0 && s.data.notDurable == ""
	if !loadsAppendOnly || s.config.isOn(vectorSetting) {
		return
	}
	// A server that lacks the setting would not start with it.
	if s.defaultSettings(ctx)[vectorSetting] != "no" {
		return
	}
	s.config.options = append(s.config.options, "--"+vectorSetting, "yes")
	s.data.replacedSettings[vectorSetting] = "no"
}

// restoreSetting gives a setting the operator's value again. If the server does not reply, the next call repeats that.
func (s *supervisor) restoreSetting(ctx context.Context, name string) {
	value, isReplaced := s.data.replacedSettings[name]
	if !isReplaced {
		return
	}
	_, err := s.command(ctx, "CONFIG", "SET", name, value)
	if err != nil && survey.Code(err) != "ERR" {
		return
	}
	delete(s.data.replacedSettings, name)
	if err != nil {
		s.Log.Warn("cannot restore a setting that the start has changed", "setting", name, "error", withoutArguments(err))
	}
}

// followStart ends the temporary settings of a start. It precedes the first rewrite of the append-only file.
//
// Rule: M-35, M-36.
func (s *supervisor) followStart(ctx context.Context, info reply.Fields) {
	if s.data.loaded {
		s.restoreSetting(ctx, vectorSetting)
	}
	if s.data.reports == nil {
		return // whether the group serves is not known yet
	}
	// Compression is turned off before the server becomes the master, whose fork may precede the next poll.
	s.data.isStarted = s.data.isStarted || !s.saving(info).SkipsCompression()
	if s.data.isStarted {
		s.restoreSetting(ctx, compressionSetting)
	} else if !s.data.hasSkippedCompression {
		s.data.hasSkippedCompression = s.skipCompression(ctx)
	}
}

func (s *supervisor) saving(info reply.Fields) membership.Saving {
	hasOnlineReplica := false
	for _, value := range info {
		hasOnlineReplica = hasOnlineReplica || strings.Contains(value, ",state=online,")
	}
	isDurable := s.data.notDurable == "" && !isRewriting(info)
	// Each replica needs one full sync. A further one may mean that the larger file does not fit on its disk.
	hasRepeatedSync := info.Number("sync_full") > info.Number("connected_slaves")
	return membership.Saving{
		IsMaster: info["role"] == "master", Reports: s.data.reports,
		IsInSync:  isDurable && (hasOnlineReplica || info["master_link_status"] == "up"),
		HasFailed: hasRepeatedSync || info["aof_last_bgrewrite_status"] != "ok",
		Free:      s.data.files.freeSpace(), Memory: dataMemory(info),
	}
}

// skipCompression turns compression off if the operator has it on. It returns false if a retry may succeed.
func (s *supervisor) skipCompression(ctx context.Context) bool {
	if s.config.persistence() != membership.AppendOnlyFile || s.config.renamesConfig {
		return true
	}
	answer, err := s.command(ctx, "CONFIG", "GET", compressionSetting)
	if err != nil {
		return false
	}
	algorithm := reply.FieldsOf(answer)[compressionSetting]
	if algorithm == "" || algorithm == "no" {
		return true
	}
	s.Log.Info("turning " + compressionSetting + " off while clients wait for the group")
	// This comes first, because a command that times out may still take effect.
	s.data.replacedSettings[compressionSetting] = algorithm
	_, err = s.command(ctx, "CONFIG", "SET", compressionSetting, "no")
	return err == nil
}

// shutDownSaving returns nil or a connection error if the server has saved its data and exited.
//
// Rule: M-16, M-35.
func (s *supervisor) shutDownSaving(running context.Context, info reply.Fields) error {
	saving := s.saving(info)
	saving.IsStopping, saving.HasFailed = true, false // a failure of this save is seen directly
	if saving.SkipsCompression() {
		s.skipCompression(running)
	}
	_, err := s.control.do(running, "SHUTDOWN", "SAVE") // limiting a stop is left to the service manager
	_, wasUncompressed := s.data.replacedSettings[compressionSetting]
	if survey.Code(err) == "" || !wasUncompressed {
		return err
	}
	// A quota can reject the larger file although the disk has room.
	s.restoreSetting(running, compressionSetting)
	_, err = s.control.do(running, "SHUTDOWN", "SAVE")
	return err
}
