package conf

import "gosentinel/internal/syncrep"

// syncRecord is learned state, which only the Sentinels' elections change.
type syncRecord struct{ oneWord[string] }

func (f syncRecord) load(r *optionReader, values []string) string {
	if _, err := syncrep.Parse(values[0]); err != nil {
		return "invalid sync-record: " + err.Error()
	}
	return f.oneWord.load(r, values)
}

func (syncRecord) Set(_ *Options, values []string) (bad string, ok bool) { return values[0], false }
