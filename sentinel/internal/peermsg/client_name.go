package peermsg

import "strings"

// RunIDPrefix extracts the start of a Sentinel's run ID from the client name of its command connection,
// which is "sentinel-", the first eight characters of the run ID, and "-cmd".
//
// Rule: B-113.
func RunIDPrefix(clientName string) (prefix string, ok bool) {
	rest, isSentinel := strings.CutPrefix(clientName, "sentinel-")
	prefix, isCommand := strings.CutSuffix(rest, "-cmd")
	if !isSentinel || !isCommand || len(prefix) != 8 {
		return "", false
	}
	return prefix, true
}
