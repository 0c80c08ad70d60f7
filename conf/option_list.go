package conf

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"gosentinel/internal/wire/syntax"
)

// maxDeclared bounds an AddressList.
const maxDeclared = 128

// AddressList is a validated, comma-separated list of host:port. The zero value is no list.
type AddressList string

// Endpoints returns the addresses in the list.
func (l AddressList) Endpoints() []Endpoint {
	var all []Endpoint
	for address := range strings.SplitSeq(string(l), ",") {
		colon := strings.LastIndexByte(address, ':')
		if colon < 0 {
			continue
		}
		port, _ := strconv.Atoi(address[colon+1:])
		all = append(all, Endpoint{Host: strings.Trim(address[:colon], "[]"), Port: port})
	}
	return all
}

type addressListField struct {
	at[AddressList]
	defaultPort int
}

func (f addressListField) load(r *optionReader, values []string) string {
	if strings.Count(values[0], ",") >= maxDeclared {
		return fmt.Sprintf("expected at most %d addresses", maxDeclared)
	}
	var all []string
	for _, word := range syntax.List(values[0]) {
		address, err := syntax.ParseAddress(word, f.defaultPort)
		if err != nil {
			return err.Error()
		}
		text := lower(address.String())
		if slices.Contains(all, text) {
			return text + " is listed twice"
		}
		all = append(all, text)
	}
	*f.at(r.Options) = AddressList(strings.Join(all, ","))
	return ""
}

func (f addressListField) Set(o *Options, values []string) (bad string, ok bool) {
	return values[0], f.load(&optionReader{Options: o}, values) == ""
}

func (f addressListField) append(b []byte, o *Options, word func([]byte, string) []byte) []byte {
	return word(b, string(*f.at(o)))
}
