package identity

import (
	"strings"

	"gosentinel/conf"
)

// formerMastersFormat is the version prefix of the former-masters setting.
const formerMastersFormat = "1;"

// FormatFormerMasters returns the former-masters setting for the servers that look unrelated to the group, but may be
// former masters. These addresses are not saved as known-replica lines: Redis Sentinel, or this one after a restart
// during a shortage of replicas, would make such a server a replica and so erase its data.
func FormatFormerMasters(names []string) string {
	if len(names) == 0 {
		return ""
	}
	return formerMastersFormat + strings.Join(names, ",")
}

// ParseFormerMasters returns the addresses in that setting, or none if its format is unknown.
func ParseFormerMasters(setting string) []conf.Endpoint {
	list, isKnownFormat := strings.CutPrefix(setting, formerMastersFormat)
	if !isKnownFormat {
		return nil
	}
	return conf.AddressList(list).Endpoints()
}
