package transfer

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"gosentinel/replication"
)

// scanReport is what the server's own checker says about a snapshot. It holds one key at a time.
//
// Rule: M-49.
type scanReport struct {
	end, keys, expired, databases int64
	hasModuleData                 bool
	isRejected                    bool             // the error is the checker's verdict on the file
	numbers                       map[string]int64 // the numeric fields of the header
}

// scanOffset begins a line of the checker. In a compressed file, it has two offsets, and the last is that in the file.
const scanOffset = `\[[\w ,]*offset (\d+)\]`

var (
	scanFailure = regexp.MustCompile(`RDB ERROR DETECTED ---\n` + scanOffset + ` (.*)`)
	scanField   = regexp.MustCompile(`(?m)^` + scanOffset + ` AUX FIELD (\S+) = '(\d+)'$`)
	// Valkey's checker reads these formats, which its server loads only with rdb-version-check relaxed.
	foreignFormat = regexp.MustCompile(`(Foreign|Future) RDB version \d+`)
)

func (l *localServer) scan(ctx context.Context, path string) (scanReport, error) {
	ctx, end := guardMemory(ctx)
	defer end()
	output, err := l.trialServer("/").Check(ctx, "redis-check-rdb", path)
	failure := scanFailure.FindStringSubmatch(output)
	version := replication.VersionOf(l.info)
	switch {
	case ctx.Err() != nil:
		return scanReport{}, context.Cause(ctx)
	case foreignFormat.MatchString(output) && l.config["rdb-version-check"] != "relaxed":
		return scanReport{}, fmt.Errorf("%s cannot load the file's format version without rdb-version-check relaxed", version)
	case failure != nil:
		return scanReport{isRejected: true}, explainScanFailure(version, failure[1], failure[2])
	case err != nil:
		return scanReport{}, fmt.Errorf("the RDB checker of %s has failed: %w", version, err)
	}
	// highest returns -1 if no line matches.
	highest := func(line string) int64 {
		value := int64(-1)
		for _, match := range regexp.MustCompile(`(?m)^`+line).FindAllStringSubmatch(output, -1) {
			n, _ := strconv.ParseInt(match[1], 10, 64)
			value = max(value, n)
		}
		return value
	}
	r := scanReport{
		end:           highest(`\[offset (\d+)\] .o/ RDB looks OK`),
		expired:       highest(`\[info\] (\d+) already expired`),
		databases:     highest(`\[[\w ,]+\] Selecting DB ID (\d+)`) + 1,
		hasModuleData: strings.Contains(output, "] MODULE AUX"),
		numbers:       map[string]int64{},
	}
	for _, field := range scanField.FindAllStringSubmatch(output, -1) {
		r.numbers[field[2]], _ = strconv.ParseInt(field[3], 10, 64)
	}
	r.keys = highest(`\[info\] (\d+) keys read`) - r.expired
	if r.end < 0 || r.expired < 0 {
		return r, fmt.Errorf("the RDB checker of %s has printed no result", version)
	}
	return r, nil
}

func explainScanFailure(version replication.Version, offset, reason string) error {
	switch {
	case strings.Contains(reason, "Wrong signature"):
		return fmt.Errorf("%s does not know the file's format; a snapshot from rdbcompression lz4 or zstd needs Valkey 9.2 or later", version)
	case strings.Contains(reason, "EOF"), strings.Contains(reason, "did not end"):
		return fmt.Errorf("the file is truncated, or damaged near byte %s", offset)
	case strings.Contains(reason, "CRC"):
		return errors.New("the file is corrupt: its checksum is wrong")
	}
	return fmt.Errorf("%s cannot read the file at byte %s: %.200s", version, offset, reason)
}

// checkWithoutLoading is for a host that has no memory for a second copy of the data.
func (g *Group) checkWithoutLoading(ctx context.Context, l *localServer, s *spool) error {
	if s.hasCommands {
		return errors.New("an append-only file can be checked only by loading it, which needs memory for a second copy of the data; " +
			"restore it into another group, and restore a backup of that")
	}
	g.Progress("checking the file without loading it")
	report, err := l.scan(ctx, s.path(spoolName))
	if err != nil {
		return err
	}
	s.keys, s.expired = report.keys, report.expired
	modules, err := l.moduleLines(ctx)
	if err != nil {
		return err
	}
	recorded, freed := s.header.Numbers["used-mem"], l.info.Number("used_memory")
	if l.config["repl-diskless-load"] == "swapdb" {
		freed = 0 // the server keeps its present data until it has loaded the file
	}
	switch {
	case report.hasModuleData && len(modules) == 0:
		return fmt.Errorf("the file has a module's data, and %s has loaded no module", l.address)
	case recorded-freed > spareMemory():
		return fmt.Errorf("too little memory: the file's server used %s, and this host can provide %s", Megabytes(recorded), Megabytes(freed+spareMemory()))
	}
	g.Notice("Warning: to save memory, the file was checked without loading it. Its format and every key are readable. " +
		"Not verified: that the servers have the modules for its keys, that its functions compile, and the exact memory that it needs.")
	return g.checkReplaceable(ctx, dataNeeds{version: replication.VersionOf(l.info), databases: report.databases, memory: recorded})
}
