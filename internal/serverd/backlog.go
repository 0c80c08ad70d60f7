package serverd

import (
	"context"
	"errors"
	"io"
	"net"
	"strconv"
	"sync/atomic"
	"time"

	"gosentinel/internal/data/standin"
	"gosentinel/internal/rules/membership"
	"gosentinel/internal/survey"
	"gosentinel/replication"
)

// A server that starts as a replica has no replication backlog until its first sync. If it is promoted
// before that, every replica needs a full sync, even one with the same offset, and a synchronous
// group waits for it. The supervisor therefore grants a former master one empty partial sync.
//
// Rule: M-25.

// backlogTimeout covers a server that connects only on its next one-second timer.
const backlogTimeout = 3 * time.Second

func (s *supervisor) prepareBacklog(ctx context.Context) {
	if !s.data.record.SyncMaster {
		return
	}
	s.data.record.SyncMaster = false
	err := s.grantPartialSync(context.WithoutCancel(ctx))
	if err != nil {
		s.Log.Warn("cannot create the replication backlog; if this server is promoted, its replicas need a full sync", "error", err)
	}
}

func (s *supervisor) grantPartialSync(ctx context.Context) error {
	listener, err := s.listenAsMaster()
	if err != nil {
		return err
	}
	defer listener.Close()

	// A Sentinel that assigns a role closes this connection, so these commands cannot undo that.
	client := s.newSingleConnection()
	defer client.Close()
	readInfo := func() (replication.Info, error) {
		answer, err := client.Ask(ctx, s.control.socket, "INFO", "replication")
		text, _ := answer.(string)
		return replication.ParseInfo([]byte(text)), err
	}
	info, err := readInfo()
	if err != nil || !membership.Unassigned(&info) {
		return err
	}
	host, port, _ := net.SplitHostPort(listener.Addr().String())
	_, err = client.Ask(ctx, s.control.socket, "REPLICAOF", host, port)
	deadline := time.Now().Add(backlogTimeout)
	for err == nil && !info.LinkUp && time.Now().Before(deadline) {
		pause(ctx, fastPoll/10)
		info, err = readInfo()
	}
	_, err = client.Ask(ctx, s.control.socket, "REPLICAOF", membership.PlaceholderHost, strconv.Itoa(membership.PlaceholderPort))
	if err == nil && info.NoBacklog {
		return errors.New("the server has not synchronized with the supervisor")
	}
	return err
}

// newSingleConnection returns a client that does not reconnect.
func (s *supervisor) newSingleConnection() *survey.Asker {
	var dialed atomic.Bool
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		again := dialed.Swap(true)
		if again {
			return nil, errClosed
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	return survey.New(survey.Options{User: localUser, Password: s.control.password, Dial: dial}).Patient(time.Minute)
}

func (s *supervisor) listenAsMaster() (net.Listener, error) {
	c, master := s.config, standin.Master{Sync: continueWithoutData}
	if c.isOn("tls-replication") {
		master.CertFile, master.KeyFile = c.resolve(c.value("tls-cert-file")), c.resolve(c.value("tls-key-file"))
	}
	return master.Listen()
}

// continueWithoutData leaves the replica's data, replication ID and offset as they are.
func continueWithoutData(conn net.Conn, replID string) {
	defer conn.Close()
	if replID != "?" {
		_, _ = io.WriteString(conn, "+CONTINUE\r\n")
		_, _ = io.Copy(io.Discard, conn) // until the replica disconnects
	}
}
