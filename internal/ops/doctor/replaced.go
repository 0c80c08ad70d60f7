package doctor

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"gosentinel/internal/wire/syntax"
)

// UnitProcess is a process of one of gosentinel's systemd units on this host.
type UnitProcess struct {
	Unit string
	// Maps is the content of /proc/PID/maps, or "" if this user may not read it.
	Maps string
}

// unitName matches the units that keep running. A backup starts a new process each time.
var unitName = regexp.MustCompile(`(?m)/(gosentinel(?:(-server|-proxy)?@([^/\n]+))?\.service)(?:/|$)`)

// UnitOf returns gosentinel's unit in the content of /proc/PID/cgroup, or "".
func UnitOf(cgroup string) string {
	match := unitName.FindStringSubmatch(cgroup)
	if match == nil {
		return ""
	}
	return match[1]
}

// replacedCode returns the programs and libraries in p that have been deleted or replaced on disk.
func (p UnitProcess) replacedCode() (files []string) {
	for line := range strings.Lines(p.Maps) {
		mapping, isDeleted := strings.CutSuffix(strings.TrimSpace(line), " (deleted)")
		fields := strings.Fields(mapping)
		if !isDeleted || len(fields) < 6 || !strings.Contains(fields[1], "x") {
			continue
		}
		// Anonymous memory, as of a JIT compiler, also appears as a deleted file.
		file := strings.Join(fields[5:], " ")
		if path.Dir(file) != "/" && file != "/dev/zero" {
			files = append(files, file)
		}
	}
	return files
}

// replacedFiles takes the place of needrestart, from which the packages exempt the units.
//
// Rule: M-134.
func (l *look) replacedFiles() {
	byUnit := map[string][]string{}
	for _, p := range l.UnitProcesses {
		if p.Maps == "" {
			l.skip(p.Unit, "only root can see which files its processes run")
		}
		byUnit[p.Unit] = append(byUnit[p.Unit], p.replacedCode()...)
	}
	for _, unit := range slices.Sorted(maps.Keys(byUnit)) {
		files := strings.Join(slices.Compact(slices.Sorted(slices.Values(byUnit[unit]))), ", ")
		if files != "" {
			l.find(Warning, unit, unit+" on this host still runs the replaced "+files, safeRestart(unit), "/proc/PID/maps: (deleted) "+files)
		}
	}
}

func safeRestart(unit string) script {
	match := unitName.FindStringSubmatch("/" + unit)
	switch kind, name := match[2], match[3]; {
	case kind == "-proxy":
		return script{"sudo gosentinel restart-proxies"}
	case name == "":
		return steps(note("on one host at a time, while `gosentinel status` exits with 0:"), script{"sudo systemctl restart " + unit}.disabled())
	default:
		return steps(note("when all hosts have the upgrade, restart them one at a time from the machine that has the group's directory:"),
			script{"gosentinel apply " + syntax.ShellWord(name) + " --restart"}.disabled())
	}
}
