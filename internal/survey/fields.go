package survey

import (
	"strconv"

	"gosentinel/internal/wire/reply"
)

// Fields are names with values, as SENTINEL MASTER, REPLICAS and SENTINELS give
// them, and the lines of INFO.
type Fields = reply.Fields

// FieldsOf reads a reply of names and values in turn.
func FieldsOf(answer any) Fields {
	list, _ := answer.([]any)
	f := make(Fields, len(list)/2)
	for i := 0; i+1 < len(list); i += 2 {
		name, _ := list[i].(string)
		switch value := list[i+1].(type) {
		case string:
			f[name] = value
		case int64:
			f[name] = strconv.FormatInt(value, 10)
		}
	}
	return f
}

// ListOf reads a list of such replies.
func ListOf(answer any) []Fields {
	list, _ := answer.([]any)
	all := make([]Fields, len(list))
	for i, entry := range list {
		all[i] = FieldsOf(entry)
	}
	return all
}
