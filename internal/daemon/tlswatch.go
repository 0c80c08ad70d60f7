package daemon

import (
	"context"
	"log/slog"
	"time"

	"gosentinel/internal/sys/filewatch"
	"gosentinel/sentinel"
)

// watch reloads the TLS files when they have changed, until ctx is done. It
// checks them every tls-auto-reload-interval, or every second if that is 0.
//
// Rule: R-6.
func (k *tlsKeys) watch(ctx context.Context, log *slog.Logger) {
	for wait(ctx, k.nextCheck()) {
		if k.files.Changed() {
			k.reload(log)
		}
	}
}

// reportCertificates gives the core the validity of the certificates in use, at startup and whenever a
// reload changes it.
//
// Rule: O-143.
func (p *service) reportCertificates() {
	var reported sentinel.Certificate
	for {
		var first sentinel.Certificate
		for _, leaf := range p.tls.leaves() {
			if first.NotAfter == 0 || leaf.NotAfter.UnixMilli() < first.NotAfter {
				first = sentinel.Certificate{NotBefore: leaf.NotBefore.UnixMilli(), NotAfter: leaf.NotAfter.UnixMilli()}
			}
		}
		if first != reported {
			reported = first
			p.node.inbox.put(item{input: first})
		}
		if !wait(p.ctx, filewatch.Interval) {
			return
		}
	}
}

// nextCheck is the time until the next check. A change is confirmed after a second, not after another interval.
func (k *tlsKeys) nextCheck() time.Duration {
	if k.files.Pending() {
		return filewatch.Interval
	}
	return max(filewatch.Interval, k.set.AutoReloadInterval)
}

// wait reports false if ctx ends before the time is over.
func wait(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
