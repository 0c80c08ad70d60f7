package rollout

import (
	"context"
	"errors"
	"slices"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/ops/bootstrap"
	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/survey"
)

// proxyLoginTime covers the 8 s after which even a proxy without clients logs in again.
const proxyLoginTime = 10 * time.Second

// checkLocalProxies reports the proxies that still send a password that this run has retired. Their open
// connections keep working, so they would otherwise fail only at the next failover. No server shows which
// password a client has sent, so the evidence exists only after the retirement.
//
// Rule: M-131.
func (r *run) checkLocalProxies(ctx context.Context) error {
	if !slices.Contains(r.rotation.with(hostplan.RetireOld), bootstrap.ProxyPassword) {
		return nil
	}
	r.Print("Watching for local proxies that still send the old password")
	var refusal string
	err := poll(ctx, min(r.Timeout, proxyLoginTime), func() (wait string, err error) {
		refusal, err = r.proxyRefusal()
		if refusal != "" {
			return "", err
		}
		return "no proxy was refused", err
	})
	if refusal != "" {
		r.shortfalls = append(r.shortfalls, "a local proxy cannot log in, so its applications will fail at the next failover. "+refusal)
	}
	if errors.Is(err, errTimedOut) {
		return nil
	}
	return err
}

// proxyRefusal describes a local proxy that cannot log in, with the remedy, or returns "".
func (r *run) proxyRefusal() (string, error) {
	// A cluster's proxies never contact a Sentinel, so only the nodes know of them.
	for _, node := range r.sites() {
		replies, err := node.host.Ask([]Command{node.command("ACL", "LOG", "128")})
		if err != nil {
			return "", err
		}
		hosts := survey.FailedProxyLogins(survey.ListOf(replies[0].Value))
		if hosts != nil {
			return "The nodes refuse the proxy on " + plural.Abridge(hosts) + ". Install the current clients/proxy-" + r.dir.Name + ".conf there", nil
		}
	}
	for _, m := range r.members {
		replies, err := m.Ask([]Command{{Words: []string{"SENTINEL", "FINDINGS"}}})
		if err != nil {
			return "", err
		}
		for _, finding := range survey.ListOf(replies[0].Value) {
			if finding["code"] == "proxy-refused" {
				return finding["text"], nil
			}
		}
	}
	return "", nil
}
