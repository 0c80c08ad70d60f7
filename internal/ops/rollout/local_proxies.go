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

// proxyLoginTime covers the 8 s after which even a proxy without clients reconnects to a Sentinel.
const proxyLoginTime = 10 * time.Second

// checkLocalProxies reports the proxies that still send a retired password. Their open connections keep
// working, so they would otherwise fail only at the next failover. checkRetirement cannot see a proxy that
// reports nothing, so the evidence against that one exists only after the retirement.
//
// Rule: M-131.
func (r *run) checkLocalProxies(ctx context.Context) error {
	_, isRequested := r.rotation[bootstrap.ProxyPassword]
	if !isRequested || hostplan.StageOf(r.dir.PasswordFiles()[bootstrap.ProxyPassword]) != hostplan.Settled {
		return nil
	}
	r.Print("Watching for local proxies that still send the old password")
	reconnectErr := r.reconnectProxies()
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(min(r.Timeout, proxyLoginTime)):
	}
	refusal, err := r.proxyRefusal()
	if refusal != "" {
		r.shortfalls = append(r.shortfalls, "a local proxy cannot log in, so its applications can fail at the next failover or restart. "+refusal)
		return nil
	}
	err = errors.Join(reconnectErr, err)
	if err != nil {
		r.warn("cannot check all local proxies: " + err.Error()) // the retirement itself is complete
	}
	return nil
}

// reconnectProxies makes a group's proxies log in to one Sentinel again. A proxy that this Sentinel rejects keeps
// its lease only if it is connected to all the others, and those are a majority.
func (r *run) reconnectProxies() error {
	if r.dir.Shards != nil || len(r.members) < 3 {
		return nil
	}
	var first []string
	for k, m := range r.members {
		list, err := askOne(m, Command{Words: []string{"CLIENT", "LIST"}})
		if err != nil {
			return err
		}
		hosts := survey.LocalProxyHosts(list.text())
		if k == 0 {
			first = hosts
		}
		if !slices.Equal(hosts, first) {
			return errors.New("not every proxy is connected to every Sentinel")
		}
	}
	_, err := askOne(r.members[0], Command{Words: []string{"CLIENT", "KILL", "USER", secretList(bootstrap.ProxyPassword)}})
	return err
}

// proxyRefusal describes a local proxy that cannot log in, with the remedy, or returns "".
func (r *run) proxyRefusal() (string, error) {
	// A cluster's proxies never contact a Sentinel, so only the nodes know of them.
	for _, node := range r.sites() {
		log, err := askOne(node.host, node.command("ACL", "LOG", "128"))
		if err != nil {
			return "", err
		}
		hosts := survey.FailedProxyLogins(survey.ListOf(log.Value))
		if hosts != nil {
			return "The nodes refuse the proxy on " + plural.Abridge(hosts) + ", and possibly on others. Install the current clients/proxy-" + r.dir.Name + ".conf there", nil
		}
	}
	for _, m := range r.members {
		findings, err := askOne(m, Command{Words: []string{"SENTINEL", "FINDINGS"}})
		if err != nil {
			return "", err
		}
		for _, finding := range survey.ListOf(findings.Value) {
			if finding["code"] == "proxy-refused" {
				return finding["text"], nil
			}
		}
	}
	return "", nil
}

// askOne returns an error reply as an error.
func askOne(h Host, command Command) (Reply, error) {
	replies, err := h.Ask([]Command{command})
	if err != nil {
		return Reply{}, err
	}
	if replies[0].Error != "" {
		return Reply{}, errors.New(replies[0].Error)
	}
	return replies[0], nil
}
