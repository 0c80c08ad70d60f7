package sentinel

import (
	"time"

	"gosentinel/internal/rules/advice"
	"gosentinel/sentinel/internal/diagnose"
)

// Certificate is the input that gives the validity of the Sentinel's TLS certificate, in Unix
// milliseconds. Of a server and a client certificate, it is the one that expires first.
type Certificate struct{ NotBefore, NotAfter int64 }

func (Certificate) isInput() {}

const (
	// certificateNotice is the threshold of the alert CertificateExpires.
	certificateNotice = 14 * 24 * time.Hour
	// Tools that renew short-lived certificates do so with a third of the lifetime left. Waiting for
	// the last fifth keeps such a certificate from being a permanent problem.
	certificateNoticeDivisor = 5
)

// Rule: O-143.
func (c *Core) expiresSoon(valid Certificate) bool {
	notice := min(ms(certificateNotice), (valid.NotAfter-valid.NotBefore)/certificateNoticeDivisor)
	return valid != (Certificate{}) && valid.NotAfter-c.now.Wall <= notice
}

func (c *Core) hasExpired(valid Certificate) bool {
	return valid != (Certificate{}) && valid.NotAfter < c.now.Wall
}

// findExpiringCertificate reports the certificate of a peer, or of this Sentinel if i is nil.
func (c *Core) findExpiringCertificate(i *instance, valid Certificate, add addFinding) {
	if !c.expiresSoon(valid) {
		return
	}
	verb := "expires"
	if c.hasExpired(valid) {
		verb = "expired"
	}
	add(diagnose.CodeTLSExpiry, i, "the TLS certificate %s on %s, and new connections fail from then on", verb, time.UnixMilli(valid.NotAfter).UTC().Format("2006-01-02 at 15:04 UTC")).
		Advise("%s", c.howToRenew())
}

func (c *Core) howToRenew() string {
	// init and the chart give each group its own Sentinels.
	isOneCluster := len(c.clusters) == 1 && len(c.masters) > 0 && len(c.masters) == len(c.clusters[0].shards)
	if (len(c.masters) != 1 && !isOneCluster) || !c.expectsSupervisors(c.masters[0]) {
		return advice.Group{Deployment: advice.SelfManaged}.Renew()
	}
	m := c.masters[0]
	return advice.Group{Name: m.familyName(), Deployment: c.supervisedDeployment(m)}.Renew()
}
