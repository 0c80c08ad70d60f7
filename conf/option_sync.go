package conf

import "gosentinel/internal/rules/syncrep"

const syncRecordOption = ownOption + "sync-record"

// syncRecord is learned state, which only the Sentinels' elections change.
type syncRecord struct{ oneWord[string] }

func (f syncRecord) load(r *optionReader, values []string) string {
	if _, err := syncrep.Parse(values[0]); err != nil {
		return "invalid sync-record: " + err.Error()
	}
	return f.oneWord.load(r, values)
}

func (syncRecord) Set(_ *Options, values []string) (bad string, ok bool) { return values[0], false }

// keepLaterSyncRecord takes the saved record unless the config file has a newer one. Both have
// been validated.
func (o *Options) keepLaterSyncRecord(saved *Options) {
	own, _ := syncrep.Parse(o.SyncRecord)
	if other, _ := syncrep.Parse(saved.SyncRecord); other.Epoch >= own.Epoch {
		o.SyncRecord = saved.SyncRecord
	}
}
