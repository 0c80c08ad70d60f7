package diagnose

import (
	"cmp"
	"fmt"

	"gosentinel/internal/rules/advice"
	"gosentinel/replication"
	"gosentinel/sentinel/status"
)

// Role says what kind of instance a Subject is.
type Role uint8

// The zero Role is that of this Sentinel.
const (
	RoleSelf Role = iota
	RoleMaster
	RoleReplica
	RolePeer
)

// Subject is the instance that a finding is about. The zero Subject is this Sentinel.
type Subject struct {
	Role Role
	// Master is the name of the master under which the instance is monitored.
	Master string
	// Name is the instance's name in events: a master's name, a replica's address or a peer's run ID.
	Name string
	// Host is a host name or an IP address, whichever this Sentinel announces.
	Host string
	Port int
}

// Address returns host:port.
func (s Subject) Address() string { return replication.Join(s.Host, s.Port) }

// Finding is a condition that holds now.
type Finding struct {
	Code    Code
	Subject Subject
	// Cause states the fault. Step is the repair, or "" if package diagnosis derives it from the code.
	Cause, Step string
	// Server is the address of the faulty process if Subject is a master, or "" for the whole group.
	Server string
	// ProxyHost and ProxyPort locate the embedded proxy that the finding is about. The port is 0 if there is none.
	ProxyHost string
	ProxyPort int
}

// Text returns the cause, followed by the step.
func (f *Finding) Text() string { return advice.Sentences(f.Cause, f.Step) }

// About sets Server.
func (f *Finding) About(server string) *Finding {
	f.Server = server
	return f
}

// Advise sets Step.
func (f *Finding) Advise(format string, args ...any) { f.Step = fmt.Sprintf(format, args...) }

// Public returns the finding as reports show it. For a finding about this Sentinel, the caller adds Server.
//
// Rule: O-140.
func (f *Finding) Public() status.Finding {
	public := status.Finding{Code: f.Code.String(), Level: status.FindingInfo, Master: f.Subject.Master, Text: f.Text(), Step: f.Step}
	if f.Code.IsWarning() {
		public.Level = status.FindingWarning
	}
	switch {
	case f.ProxyPort != 0:
		public.Address = replication.Join(f.ProxyHost, f.ProxyPort)
	case f.Subject.Role == RoleReplica, f.Subject.Role == RolePeer:
		public.Address = f.Subject.Address()
	}
	public.Server = cmp.Or(public.Address, f.Server)
	return public
}

// Instance describes the replica, peer or embedded proxy that the finding is about as event payloads do, or returns "".
// master is the one under which a replica or peer is monitored.
//
// Rule: B-903.
func (f *Finding) Instance(master Subject) string {
	s, kind := f.Subject, "slave"
	switch {
	case f.ProxyPort != 0:
		return fmt.Sprintf("proxy %s %s %d", replication.Join(f.ProxyHost, f.ProxyPort), f.ProxyHost, f.ProxyPort)
	case s.Role == RolePeer:
		kind = "sentinel"
	case s.Role != RoleReplica:
		return ""
	}
	return fmt.Sprintf("%s %s %s %d @ %s %s %d", kind, s.Name, s.Host, s.Port, master.Master, master.Host, master.Port)
}

// List has findings in the order in which they are reported.
type List []Finding

// Add appends a finding with a formatted cause. The result is valid until the list grows again.
func (l *List) Add(code Code, subject Subject, format string, args ...any) *Finding {
	*l = append(*l, Finding{Code: code, Subject: subject, Cause: fmt.Sprintf(format, args...)})
	return &(*l)[len(*l)-1]
}
