package hoststatus

import (
	"slices"
	"time"

	"gosentinel/internal/wire/escape"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/status"
)

// MaxBytes limits an encoded Status. It has room for dozens of failing proxies of one group.
const MaxBytes = 16 << 10

// Status is the part of a Sentinel's own state that concerns one group. Except for ServerIPs, it only causes findings.
type Status struct {
	NotSaved    string               `json:"not_saved,omitempty"`
	Certificate diagnose.Certificate `json:"certificate,omitzero"` // only if it expires soon
	Proxies     []Proxy              `json:"proxies,omitempty"`

	ServerIPs map[string]string `json:"server_ips,omitempty"` // by lower-case host name, for replication without DNS
}

// Proxy is the state of an embedded proxy. The input sentinel.ProxyService has the same fields, and documents them.
type Proxy struct {
	ID        string `json:"id"`
	Name      string `json:"name"`
	Port      int    `json:"port,omitempty"`
	Cause     string `json:"cause,omitempty"`
	Step      string `json:"step,omitempty"`
	IsPartial bool   `json:"is_partial,omitempty"`
	IsLocal   bool   `json:"is_local,omitempty"`
	Server    string `json:"server,omitempty"`
}

// IsFailing reports whether the proxy does not serve its clients. The format that peers exchange shows that only by
// the presence of a cause.
func (p Proxy) IsFailing() bool { return p.Cause != "" }

// Failure returns the facts for the finding about a failing proxy.
func (p Proxy) Failure() diagnose.FailingProxy {
	return diagnose.FailingProxy{ID: p.ID, Port: p.Port, Cause: p.Cause, Step: p.Step, IsLocal: p.IsLocal}
}

// Detail describes the proxy for the API. host is "" if it is unknown.
func (p Proxy) Detail(host string) status.ProxyDetail {
	detail := status.ProxyDetail{ID: p.ID, Error: p.Cause}
	if host != "" && p.Port != 0 {
		detail.Address = replication.Join(host, p.Port)
	}
	return detail
}

// Parse decodes a peer's status, and reports whether it is valid.
func Parse(text []byte) (s Status, isValid bool) {
	if len(text) > MaxBytes || escape.Unmarshal(text, &s) != nil {
		return Status{}, false
	}
	return s, true
}

// Encode returns the text that Parse reads.
func (s Status) Encode() string {
	text, _ := escape.Marshal(s) // strings and numbers cannot fail
	return string(text)
}

// CannotSave reports whether the Sentinel fails to save its state. The format that peers exchange shows that only by
// the presence of an error.
func (s Status) CannotSave() bool { return s.NotSaved != "" }

// HasOwnProblem reports whether the Sentinel cannot save its state, or its certificate expires soon.
func (s Status) HasOwnProblem() bool {
	return s.CannotSave() || s.Certificate != (diagnose.Certificate{})
}

// IsImpaired reports whether the host could not vote, make new connections or serve clients after another has failed.
func (s Status) IsImpaired(wallMS int64) bool {
	return s.CannotSave() || s.Certificate.HasExpired(wallMS) || slices.ContainsFunc(s.Proxies, Proxy.IsFailing)
}

func (s Status) isEmpty() bool { return !s.HasOwnProblem() && s.Proxies == nil && s.ServerIPs == nil }

// Exchange is the state of the exchange with one peer.
type Exchange struct {
	// Received is the peer's last status, even if that has expired.
	Received  Status
	expiresAt time.Duration
	isShared  bool // the last status that this Sentinel sent was not empty
}

// ClaimSend reports whether own must be sent to the peer, and assumes that the caller then sends it. An empty status
// is sent only once, to clear the previous one, so a healthy Sentinel without proxies or IPs to share causes no traffic.
func (e *Exchange) ClaimSend(own Status) bool {
	wasShared := e.isShared
	e.isShared = !own.isEmpty()
	return e.isShared || wasShared
}

// Receive stores the peer's status, which is current for the time lasts. It reports whether the peer needs this
// Sentinel's status now: a new peer has dropped any that arrived before it had discovered this Sentinel.
func (e *Exchange) Receive(s Status, now, lasts time.Duration) (needsOwn bool) {
	isFirst := !e.IsCurrent(now)
	e.Received, e.expiresAt = s, now+lasts
	return isFirst && s.ServerIPs != nil
}

// IsCurrent reports whether the peer has sent a status that has not expired.
func (e *Exchange) IsCurrent(now time.Duration) bool { return now < e.expiresAt }
