package rollout

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/proxy/slots"
	"gosentinel/internal/rules/placement"
	"gosentinel/internal/survey"
	"gosentinel/internal/sys/readlimit"
)

// probe tests with a new connection what open connections would survive until the next failover.
//
// Rule: M-64.
type probe struct {
	name string
	run  func(*agent, context.Context, setup) error
}

var allProbes = []probe{
	{"a replica's login (masteruser and its user in server.conf)", (*agent).probeReplica},
	{"a Sentinel's login (auth-user and its user in server.conf)", (*agent).probeSentinel},
	{"a write through the proxy", (*agent).probeWrite},
}

// errUntested is the result of a probe that has neither passed nor failed.
var errUntested = errors.New("not tested")

// probeTime outlasts a failover with the generated down-after of 5 s, and bounds the outage from a bad change.
const probeTime = 8 * time.Second

func isDenial(err error) bool {
	return slices.Contains([]string{"NOAUTH", "WRONGPASS", "NOPERM"}, survey.Code(err))
}

func (h *agent) try(ctx context.Context, p probe) error {
	err := p.run(h, ctx, h.installed())
	switch {
	case err == nil:
		return nil
	case strings.Contains(err.Error(), "max number of clients"): // the reply has no code of its own
		return fmt.Errorf("%s: %w, because a server has reached maxclients", p.name, errUntested)
	case errors.Is(err, errUntested):
		return fmt.Errorf("%s: %w", p.name, err)
	}
	return fmt.Errorf("%s fails: %w", p.name, err)
}

func (h *agent) workingProbes(ctx context.Context, state hostplan.State) []probe {
	if !state.Serves() {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(allProbes), func(p probe) bool {
		err := h.try(ctx, p)
		return err != nil && !errors.Is(err, errUntested)
	})
}

func (h *agent) firstDenial(ctx context.Context, probes []probe) error {
	for _, p := range probes {
		err := h.try(ctx, p)
		if isDenial(err) {
			return err
		}
	}
	return nil
}

// verify repeats a probe that fails, unless it is denied.
func (h *agent) verify(ctx context.Context, probes []probe) (warnings []string, err error) {
	for _, p := range probes {
		err = h.await(ctx, "testing the logins and a write", probeTime, func() (string, error) {
			err := h.try(ctx, p)
			switch {
			case errors.Is(err, errUntested):
				warnings = append(warnings, err.Error())
				return "", nil
			case err == nil || isDenial(err):
				return "", err
			}
			return err.Error(), nil
		})
		if err != nil {
			return nil, err
		}
	}
	return warnings, nil
}

func (h *agent) probeReplica(ctx context.Context, s setup) error {
	if s.server == nil {
		return nil
	}
	login := conf.Login{User: s.server.Value("masteruser", "primaryuser"), Password: s.replicaPassword()}
	// A server checks the permission first. It then rejects these arguments with ERR, and starts no sync.
	for _, command := range [][]string{{"REPLCONF", "permission-check"}, {"PSYNC", "permission-check", "0", "FAILOVER"}} {
		_, err := s.ask(ctx, s.serverEndpoint(), login, command...)
		if err != nil && survey.Code(err) != "ERR" {
			return err
		}
	}
	return nil
}

func (s setup) replicaPassword() conf.Secret {
	path := s.files.Option("supervisor.conf", "masterauth-file ")
	if !filepath.IsAbs(path) {
		path = filepath.Join(s.dir, path)
	}
	text, _ := readlimit.File(path, conf.MaxSize) // the option may be unset
	passwords := hostplan.Passwords(text)
	if len(passwords) == 0 {
		return conf.NewSecret(s.server.Value("masterauth", "primaryauth"))
	}
	return passwords[0]
}

// probeSentinel queues the commands of a failover without executing them.
func (h *agent) probeSentinel(ctx context.Context, s setup) error {
	if s.server == nil {
		return nil
	}
	server := s.serverEndpoint()
	client, err := s.client(server, s.sentinelLogin())
	if err != nil {
		return err
	}
	defer client.Close()
	answers, err := client.Rehearse(ctx, server.address, h.sentinelCommands(s.sentinel, s.masterName(), server.address))
	if err != nil {
		return err
	}
	answers = append(answers, client.AskAll(ctx, server.address, [][]string{{"MULTI"}, {"EXEC"}})...)
	for _, answer := range answers {
		// A denied EXEC has the code EXECABORT. Other errors, such as OOM, say nothing about the login.
		if answer.Err != nil && strings.Contains(answer.Err.Error(), "NOPERM") {
			return answer.Err
		}
	}
	return nil
}

// probeWrite deletes a key that does not exist. That needs a writable master and, in synchronous mode,
// a replica's confirmation, but it changes no data and works at maxmemory.
func (h *agent) probeWrite(ctx context.Context, s setup) error {
	proxy, found := s.proxyEndpoint()
	if !found {
		return fmt.Errorf("%w, because sentinel.conf has no proxy with a TCP port", errUntested)
	}
	write := func(user string) (err error) {
		// The master is updated last, so it may still expect the previous password.
		for _, files := range []hostplan.Files{h.current, h.initial} {
			for _, password := range hostplan.Passwords(files[user+".pass"]) {
				_, err = s.ask(ctx, proxy, conf.Login{User: user, Password: password}, append([]string{"DEL"}, s.unusedKeys()...)...)
				if survey.Code(err) != "WRONGPASS" {
					return err
				}
			}
		}
		return err
	}
	denial := write("app")
	if !isDenial(denial) {
		return denial
	}
	// The operator may have restricted or disabled that user on purpose.
	return cmp.Or(write("admin"), fmt.Errorf("%w as app, but only as admin: %s", errUntested, survey.Reason(denial)))
}

// unusedKeys returns one key for each shard. A group counts as one shard.
func (s setup) unusedKeys() (keys []string) {
	shards := 1
	for _, c := range s.sentinel.State.Clusters {
		if c.Name == s.group {
			shards = max(1, len(c.ClusterShards))
		}
	}
	for len(keys) < shards {
		key, wanted := "gosentinel-apply:"+rand.Text(), placement.Slots(len(keys), shards)
		slot := int(slots.Of([]byte(key)))
		if slot >= wanted.First && slot <= wanted.Last {
			keys = append(keys, key)
		}
	}
	return keys
}

// proxyEndpoint returns the last listener for writes, because a later line can replace an earlier one.
func (s setup) proxyEndpoint() (endpoint, bool) {
	for _, line := range slices.Backward(s.sentinel.Proxies) {
		if len(line.Words) < 3 || strings.TrimPrefix(line.Words[1], "tls-") != "listen" {
			continue
		}
		servesGroup := slices.ContainsFunc(s.sentinel.Proxies, func(other conf.ProxyLine) bool {
			isTarget := func(kind string) bool { return slices.Equal(other.Words, []string{line.Words[0], kind, s.group}) }
			return isTarget("master") || isTarget("cluster")
		})
		addresses := tcpAddresses(line.Words[2:]...)
		if servesGroup && len(addresses) > 0 {
			addresses[0].Host = cmp.Or(addresses[0].Host, loopback)
			return endpoint{addresses[0].String(), line.Words[1] == "tls-listen"}, true
		}
	}
	return endpoint{}, false
}
