package certname

import (
	"errors"
	"net/netip"
	"slices"
	"strings"
)

// The values of tls-verify-hostnames. The zero value means Auto.
const (
	Auto = "auto"
	Yes  = "yes"
	No   = "no"
)

// MembersSetting is the name of the setting for Policy.Members.
const MembersSetting = "verify-names"

// Policy has the settings about names. The zero value leaves the decision to Memory.
type Policy struct {
	Expected  []string // tls-expected-peer-name
	Hostnames string   // tls-verify-hostnames
	Members   []string // verify-names: the names and IPs that are accepted at any address, besides that address
}

// IsSet reports whether the settings decide about every certificate.
func (p Policy) IsSet() bool {
	return len(p.Expected)+len(p.Members) > 0 || p.Hostnames == Yes || p.Hostnames == No
}

// check applies a policy that is set.
//
// Rule: B-125.
func (p Policy) check(c Certificate, t Target) error {
	var wanted []string
	switch {
	case len(p.Expected) > 0: // it replaces the address, whatever tls-verify-hostnames says
		wanted = p.Expected
	case p.Hostnames == No:
		return nil
	case len(p.Members) > 0:
		wanted = slices.Concat(t.hosts(), p.Members)
		if slices.ContainsFunc(wanted, c.namesForGo) {
			return nil
		}
	default:
		wanted = t.Hosts
	}
	if c.namesAny(wanted) {
		return nil
	}
	return mismatch(wanted, "")
}

// MismatchPrefix begins the text of every Mismatch.
const MismatchPrefix = "TLS identity mismatch: "

// Remedy is the operator's next step after a Mismatch.
const Remedy = "reissue its certificate with that name, or set tls-expected-peer-name to a name that every instance carries"

// Mismatch is the refusal of a certificate because of its names.
type Mismatch string

// Error names the expected identity.
func (m Mismatch) Error() string { return MismatchPrefix + string(m) }

func mismatch(wanted []string, why string) error {
	var names []string
	for _, name := range wanted {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return Mismatch("the certificate does not carry the expected identity '" + strings.Join(names, " ") + "'" + why)
}

// ParseExpected splits a value of tls-expected-peer-name. The errors are those of Redis.
func ParseExpected(value string) ([]string, error) {
	names := strings.Fields(value)
	switch {
	case strings.ContainsAny(value, "\t\n\v\f\r"):
		return nil, errors.New("tls-expected-peer-name must not contain whitespace other than spaces separating names; use an empty string to disable it")
	case value != "" && len(names) == 0:
		return nil, errors.New("tls-expected-peer-name contains no usable name; use an empty string to disable it")
	case slices.ContainsFunc(names, IsIP):
		return nil, errors.New("tls-expected-peer-name accepts DNS names only; to verify a peer by its IP address use Sentinel's tls-verify-hostnames or the tools' default identity check")
	}
	return names, nil
}

// IsIP reports whether a host is an IP address.
func IsIP(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil
}

// Warnings describe expected names that accept more than their author may think.
func (p Policy) Warnings() (warnings []string) {
	for _, name := range p.Expected {
		if strings.HasPrefix(name, ".") {
			warnings = append(warnings, "tls-expected-peer-name: '"+name+"' accepts any subdomain at any depth, and not the domain itself. Use explicit host names if that is not intended.")
		}
	}
	return warnings
}

// MembersComment returns the line that sets Policy.Members in any of gosentinel's files. Releases
// without the setting ignore it.
func MembersComment(names []string) string {
	return "#gosentinel " + MembersSetting + " " + strings.Join(names, " ")
}

// CommentedMembers returns the names in a line of MembersComment, or nil for another line.
func CommentedMembers(line string) []string {
	words := strings.Fields(line)
	if len(words) < 3 || words[0] != "#gosentinel" || !strings.EqualFold(words[1], MembersSetting) {
		return nil
	}
	return words[2:]
}
