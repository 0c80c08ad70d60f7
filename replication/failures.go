package replication

import "strings"

// ModuleFailures has the failed_calls of each module command that has any, by lower-case name.
//
// A module may replicate a command that has failed, and each replica then counts the same error in
// unexpected_error_replies. The server's own commands are replicated only if they have changed data.
type ModuleFailures map[string]int64

// ParseModuleFailures reads an INFO reply that has the section commandstats.
func ParseModuleFailures(info string) (f ModuleFailures) {
	for line := range strings.Lines(info) {
		f.read(line)
	}
	return f
}

// read adds a line of INFO. It recognizes a module's command by the dot in its name, as in BF.ADD,
// because the Sentinels' ACL user may not run COMMAND.
func (f *ModuleFailures) read(line string) {
	line, isCommand := strings.CutPrefix(line, "cmdstat_")
	if !isCommand {
		return
	}
	name, fields, _ := strings.Cut(line, ":")
	if !strings.Contains(name, ".") || len(name) > maxText || len(*f) >= maxModuleCommands {
		return
	}
	count := statistic(fields, ",failed_calls=")
	if count <= 0 {
		return
	}
	if *f == nil {
		*f = ModuleFailures{}
	}
	(*f)[strings.Clone(strings.ToLower(name))] = count
}

// maxModuleCommands bounds a ModuleFailures. The modules of Redis 8 have about 200 commands.
const maxModuleCommands = 1024

// Since returns the failures that followed an earlier count of the same process.
func (f ModuleFailures) Since(earlier ModuleFailures) (added ModuleFailures) {
	for name, count := range f { // order does not matter
		if count <= earlier[name] {
			continue
		}
		if added == nil {
			added = ModuleFailures{}
		}
		added[name] = count - earlier[name]
	}
	return added
}

// Total is the number of failures.
func (f ModuleFailures) Total() (n int64) {
	for _, count := range f { // order does not matter
		n += count
	}
	return n
}

// SharedWith is the number of failures that another server's count for the same module covers. The
// commands may differ, because RediSearch, for example, replicates FT.ADD as FT.SAFEADD.
func (f ModuleFailures) SharedWith(other ModuleFailures) (n int64) {
	others := other.byModule()
	for module, count := range f.byModule() { // order does not matter
		n += min(count, others[module])
	}
	return n
}

// byModule adds up the failures by the part of the name before the dot.
func (f ModuleFailures) byModule() map[string]int64 {
	totals := map[string]int64{}
	for name, count := range f { // order does not matter
		module, _, _ := strings.Cut(name, ".")
		totals[module] += count
	}
	return totals
}

// ExtraErrors is the number of error replies that no command's statistics count. These are unknown
// commands, and each error after the first in one reply, as BF.MADD sends on a full filter.
func ExtraErrors(info string) (n int64) {
	for line := range strings.Lines(info) {
		name, fields, _ := strings.Cut(line, ":")
		switch {
		case name == "total_error_replies":
			n += number(strings.TrimSpace(fields))
		case strings.HasPrefix(name, "cmdstat_eval"), strings.HasPrefix(name, "cmdstat_fcall"):
			// A script that fails with one of its commands shares that command's error.
			n -= statistic(fields, ",rejected_calls=")
		case strings.HasPrefix(name, "cmdstat_"):
			n -= statistic(fields, ",rejected_calls=") + statistic(fields, ",failed_calls=")
		}
	}
	return n
}

// ErrorsOfCalls is the largest number of errors that some failed module calls can have caused, given the ExtraErrors of the same period.
func ErrorsOfCalls(calls, extra int64) int64 {
	if calls == 0 {
		return 0
	}
	return calls + max(0, extra)
}

// statistic reads one number of a line of commandstats.
func statistic(fields, label string) int64 {
	_, digits, _ := strings.Cut(fields, label)
	digits, _, _ = strings.Cut(digits, ",")
	return number(strings.TrimSpace(digits))
}

// CommandsProcessed reads total_commands_processed, which falls only with CONFIG RESETSTAT.
func CommandsProcessed(info string) int64 {
	_, rest, _ := strings.Cut(info, "\ntotal_commands_processed:")
	digits, _, _ := strings.Cut(rest, "\r")
	return number(digits)
}

// InfoWithCommandStats returns the arguments for an INFO that has the default sections and commandstats.
func InfoWithCommandStats(v Version) []string {
	if v.Major < 7 {
		return []string{"all"} // it accepts only one section
	}
	return []string{"default", "commandstats"}
}
