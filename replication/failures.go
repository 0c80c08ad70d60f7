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
	_, digits, _ := strings.Cut(fields, ",failed_calls=")
	digits, _, _ = strings.Cut(digits, ",")
	count := number(strings.TrimSpace(digits))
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
	for name, count := range f {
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
	for _, count := range f {
		n += count
	}
	return n
}

// SharedWith is the number of failures that another server's count of the same command covers.
func (f ModuleFailures) SharedWith(other ModuleFailures) (n int64) {
	for name, count := range f {
		n += min(count, other[name])
	}
	return n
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
