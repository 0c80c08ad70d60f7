package conf

import "strings"

// RenamedCommands returns the new name of each renamed command, keyed by its standard name in upper case, or nil if there
// is none. If a command is renamed twice, the first entry applies.
func (o *Options) RenamedCommands() map[string]string {
	if len(o.Renames) == 0 {
		return nil
	}
	renamed := map[string]string{}
	for _, r := range o.Renames {
		command := strings.ToUpper(r.Old)
		if _, ok := renamed[command]; !ok {
			renamed[command] = r.New
		}
	}
	return renamed
}
