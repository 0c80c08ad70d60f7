package advice

import "strings"

// Attribute names the Sentinel that wrote a text, for output that combines the reports of several.
func Attribute(text, address string) string {
	text = strings.ReplaceAll(text, "this Sentinel", "Sentinel "+address)
	return strings.ReplaceAll(text, "This Sentinel", "Sentinel "+address)
}
