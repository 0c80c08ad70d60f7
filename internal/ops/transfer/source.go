package transfer

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"gosentinel/internal/rules/membership"
	"gosentinel/internal/survey"
	"gosentinel/replication"
)

// Source is the server that an import copies.
type Source struct {
	Address string
	Login   survey.Options
	// ClientCertificate is the one in Login, or nil.
	ClientCertificate *tls.Certificate
	// Replace allows a group that has keys.
	Replace bool
	// LeaveWritable says that the operator stops the source's writers.
	LeaveWritable bool
}

const adviceLeaveWritable = "add --leave-source-writable, and stop its applications yourself before --finish"

// checkSource changes nothing.
//
// Rule: M-43.
func (g *Group) checkSource(ctx context.Context, source *server, o Source) error {
	err := source.refresh(ctx)
	switch {
	case err != nil:
		return fmt.Errorf("cannot query the source: %w", err)
	case source.info["cluster_enabled"] == "1":
		return errors.New("the source is a Redis Cluster, which this command does not support")
	case slices.ContainsFunc(g.servers, func(s *server) bool { return s.info["run_id"] == source.info["run_id"] }):
		return errors.New("the source is a server of " + g.Name)
	case source.info["role"] == "":
		return errors.New("the source is not a data server; if it is a Sentinel, give its master's address")
	case !source.isMaster():
		return errors.New("the source is a replica; import from its master, " + net.JoinHostPort(source.info["master_host"], source.info["master_port"]))
	case o.LeaveWritable:
		return nil
	}
	present, err := source.present(ctx, fence)
	if err == nil {
		err = source.configure(ctx, present)
	}
	if err != nil {
		return fmt.Errorf("cannot stop writes on the source without CONFIG (%w); %s", err, adviceLeaveWritable)
	}
	calls, err := source.ask(ctx, "INFO", "commandstats")
	if replication.VersionOf(source.info).Major < 7 && strings.Contains(fmt.Sprint(calls), "cmdstat_eval") {
		return errors.New("the source runs scripts, whose writes cannot be stopped before Redis 7.0; " + adviceLeaveWritable)
	}
	return err
}

// checkReplication verifies that the source permits replication. It returns the CA of its certificate, if any.
func (s *server) checkReplication(ctx context.Context) (*x509.Certificate, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c, err := s.dialAsReplica(ctx)
	if err == nil {
		_, err = c.command("PSYNC", "?", "none") // the invalid offset spares it a snapshot
	}
	if err != nil && !strings.Contains(err.Error(), "not an integer") {
		return nil, fmt.Errorf("the source %s forbids replication (%w); grant +psync +replconf +ping, or restore a snapshot of it instead", s.address, err)
	}
	secure, isTLS := c.Conn.(*tls.Conn)
	if !isTLS {
		return nil, nil
	}
	chains := secure.ConnectionState().VerifiedChains
	if len(chains) == 0 {
		return nil, errors.New("the source's certificate has not been verified")
	}
	return chains[0][len(chains[0])-1], nil
}

// configureReplicas applies settings to the source's own replicas, which a failover there could promote.
func (g *Group) configureReplicas(ctx context.Context, source *server, settings []setting) (changed []string) {
	answer, _ := source.ask(ctx, "INFO", "replication")
	for _, listed := range replication.ParseInfo([]byte(fmt.Sprint(answer))).Replicas {
		if listed.Host == membership.HiddenHost {
			continue
		}
		replica := newServer(replication.Join(listed.Host, listed.Port), source.login)
		limited, cancel := context.WithTimeout(ctx, dialTimeout)
		err := replica.refresh(limited)
		// From this host, the listed address may reach an unrelated server.
		if err == nil && replica.position().replID != source.position().replID {
			err = errors.New("another server replies at " + replica.address)
		}
		if err == nil {
			err = replica.configure(limited, settings)
		}
		cancel()
		replica.client.Close()
		if err != nil {
			g.fallShort("cannot change min-replicas-to-write on a replica of the source: " + err.Error())
			continue
		}
		changed = append(changed, replica.address)
	}
	return changed
}
