package daemon

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"strings"
	"sync"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/daemon/link"
	"gosentinel/internal/sys/safefile"
	"gosentinel/internal/sys/tlsconf"
	"gosentinel/internal/wire/certname"
	"gosentinel/sentinel"
)

// The file in which a Sentinel remembers certificates is next to the one with its state.
//
// Rule: B-128.
const (
	namesSuffix  = ".tls-names"
	namesVersion = 1
)

type namesFile struct {
	Version int             `json:"version"`
	Groups  certname.Memory `json:"groups"`
}

// A review of all addresses follows the last one after minReviewGap and reviewGapPerAddress for each, which
// keeps its share of the loop small.
const (
	minReviewGap        = 100 * time.Millisecond
	reviewGapPerAddress = 200 * time.Microsecond
)

// NamePolicy returns the settings of a sentinel.conf about the names in certificates.
func NamePolicy(cfg *conf.Config) certname.Policy {
	return certname.Policy{Expected: strings.Fields(cfg.Settings.TLS.ExpectedPeerName), Hostnames: cfg.State.VerifyHostnames, Members: cfg.State.VerifyNames}
}

// nameGate decides which certificates get a password. It is nil unless links use TLS. Only checkPeer may
// be called outside the loop.
//
// Rule: B-125, B-126.
type nameGate struct {
	core *sentinel.Core // only queried
	path string
	log  *slog.Logger

	admitted map[certname.Key]admission // command connections that have not accepted the login yet
	reviewAt time.Duration
	unsaved  chan []byte // holds the newest

	mu     sync.Mutex
	policy certname.Policy
	memory certname.Memory
}

type admission struct {
	link        sentinel.LinkID
	certificate certname.Certificate
}

func newNameGate(policy certname.Policy, path string, trusted safefile.Owners, log *slog.Logger) *nameGate {
	g := &nameGate{path: path, log: log, policy: policy, admitted: map[certname.Key]admission{}, unsaved: make(chan []byte, 1)}
	var err error
	if g.memory, err = readNames(path, trusted); err != nil {
		g.memory = certname.Memory{}
		if !errors.Is(err, fs.ErrNotExist) {
			log.Warn("Ignoring the remembered certificate names in " + path + ": " + err.Error())
		}
	}
	for _, warning := range policy.Warnings() {
		log.Warn(warning)
	}
	return g
}

func readNames(path string, trusted safefile.Owners) (certname.Memory, error) {
	f, err := safefile.Open(path, os.O_RDONLY, 0, trusted)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	var file namesFile
	if err := json.NewDecoder(io.LimitReader(f, conf.MaxSize)).Decode(&file); err != nil {
		return nil, err
	}
	if file.Version != namesVersion || file.Groups == nil {
		return nil, fmt.Errorf("this gosentinel reads only version %d of the format", namesVersion)
	}
	return file.Groups, nil
}

// admit is link.Options.Admit.
func (g *nameGate) admit(now time.Duration, o link.DialOptions, leaf *x509.Certificate) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	c := tlsconf.NamesOf(leaf)
	t, isKnown := g.core.LinkTarget(sentinel.LinkID(o.Link))
	if !isKnown {
		// Its queued commands include the password, so only a certificate that has worked there is admitted.
		t = tlsconf.TargetAt("", o.Address())
		t.Group, t.IP, t.Standing = g.memory.GroupAt(t.Address, c), o.IP, certname.Unlisted
	}
	g.policy.Hostnames = g.core.VerifyHostnames()
	err := g.memory.Judge(now, g.policy, c, t)
	if errors.Is(err, certname.ErrUndecided) {
		return link.ErrUndecided
	}
	if err == nil && isKnown && !o.PubSub {
		g.admitted[t.Key] = admission{sentinel.LinkID(o.Link), c}
	}
	return err
}

// checkPeer is the tlsconf.NameCheck of the connections to peers that are not links.
func (g *nameGate) checkPeer(c certname.Certificate, address string) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.memory.Judge(0, g.policy, c, tlsconf.TargetAt("", address))
}

// review updates the memory from the core, if that is due.
func (g *nameGate) review(now time.Duration) {
	if g == nil || now < g.reviewAt {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	changed, monitored := false, map[certname.Key]bool{}
	// With a setting nothing is remembered, because it would be outdated when the setting is removed.
	if g.policy.Hostnames = g.core.VerifyHostnames(); !g.policy.IsSet() {
		g.core.EachTarget(func(t certname.Target, loggedIn sentinel.LinkID) {
			monitored[t.Key] = true
			changed = g.memory.Observe(t) || changed
			if a, ok := g.admitted[t.Key]; ok && a.link == loggedIn {
				changed = g.memory.Learn(a.certificate, t) || changed
				delete(g.admitted, t.Key)
			}
		})
	}
	for k := range g.admitted {
		if !monitored[k] {
			delete(g.admitted, k)
		}
	}
	g.reviewAt = now + minReviewGap + time.Duration(len(monitored))*reviewGapPerAddress
	if g.memory.Retain(monitored) || changed {
		text, _ := json.Marshal(namesFile{namesVersion, g.memory}) // it has only strings and booleans
		select {
		case <-g.unsaved:
		default:
		}
		g.unsaved <- text
	}
}

// startSaving writes the memory in the background until stop is called. No vote depends on it, so a failed
// write only costs what a restart would have remembered.
func (g *nameGate) startSaving() (stop func()) {
	if g == nil {
		return func() {}
	}
	go func() {
		hasFailed := false
		for text := range g.unsaved {
			err := safefile.Replace(g.path, 0o600, bytes.NewReader(text))
			if err != nil && !hasFailed {
				g.log.Warn("Failed to save the certificate names, so a restart forgets them: " + err.Error())
			}
			hasFailed = err != nil
		}
	}()
	return func() { close(g.unsaved) }
}

// openNameGate reads what the last process has remembered.
func (s *startup) openNameGate() {
	if s.tls != nil && s.tls.set.Replication {
		path := cmp.Or(s.absolute(s.conf.State.StateFile), s.conf.File) + namesSuffix
		s.tls.names = newNameGate(NamePolicy(s.conf), path, s.trusted, s.log)
	}
}

// gate returns nil unless links use TLS.
func (k *tlsKeys) gate() *nameGate {
	if k == nil {
		return nil
	}
	return k.names
}
