package rollout

import (
	"context"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/ops/bootstrap"
	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/survey"
)

// proxyLoginTime covers the 8 s after which even a proxy without clients reconnects to a Sentinel.
const proxyLoginTime = 10 * time.Second

// checkLocalProxies reports the proxies that still send a retired password. Their open connections keep
// working, so they would otherwise fail only at the next failover. No server shows which password a client
// has sent, so the evidence exists only after the retirement.
//
// Rule: M-131.
func (r *run) checkLocalProxies(ctx context.Context) error {
	_, isRequested := r.rotation[bootstrap.ProxyPassword]
	if !isRequested || hostplan.StageOf(r.dir.PasswordFiles()[bootstrap.ProxyPassword]) != hostplan.Settled {
		return nil
	}
	r.Print("Watching for local proxies that still send the old password")
	refusal, err := r.provokeRefusal(ctx)
	if err != nil {
		r.warn("cannot check the local proxies: " + err.Error()) // the retirement itself is complete
	}
	if refusal != "" {
		r.shortfalls = append(r.shortfalls, "a local proxy cannot log in, so its applications will fail at the next failover. "+refusal)
	}
	return context.Cause(ctx)
}

// provokeRefusal makes a group's proxies log in again, and gives all of them time for that.
func (r *run) provokeRefusal(ctx context.Context) (string, error) {
	// A proxy that one Sentinel rejects keeps its lease only if the others are a majority.
	if r.dir.Shards == nil && len(r.members) >= 3 {
		_, err := r.members[0].Ask([]Command{{Words: []string{"CLIENT", "KILL", "USER", secretList(bootstrap.ProxyPassword)}}})
		if err != nil {
			return "", err
		}
	}
	select {
	case <-ctx.Done():
		return "", nil
	case <-time.After(min(r.Timeout, proxyLoginTime)):
		return r.proxyRefusal()
	}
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
			return "The nodes refuse the proxy on " + plural.Abridge(hosts) + ", and possibly on others. Install the current clients/proxy-" + r.dir.Name + ".conf there", nil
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
