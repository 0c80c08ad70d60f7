package transfer

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"gosentinel/internal/data/journal"
	"gosentinel/internal/data/standin"
	"gosentinel/internal/sys/platform"
	"gosentinel/internal/wire/resp"
)

const spoolName = "snapshot.rdb"

// spool is a private copy of a restore's input, so that the group gets the bytes that were checked.
type spool struct {
	input     *Input
	local     *localServer
	progress  func(string)
	notice    func(string)
	temporary *temporaryServer // nil unless the data is loaded
	data, dir *os.File         // the server's directory and the spool's own, both locked
	file      *os.File
	size      int64
	contents
	journal *journal.Reader // or nil; it stays open so that the spool does not displace the journal
	replID  string          // new, so that no server can continue from the replaced data
}

func (g *Group) newSpool(local *localServer, in *Input) (*spool, error) {
	data, err := os.Open(local.config["dir"])
	if err != nil {
		return nil, err
	}
	err = platform.TryLock(data)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		data.Close()
		return nil, errors.New("another restore is running on this host, or a backup with --at")
	}
	var id [20]byte
	rand.Read(id[:])
	s := &spool{input: in, local: local, progress: g.Progress, notice: g.Notice, data: data, replID: hex.EncodeToString(id[:])}
	s.dir, err = makePartialDir(data.Name())
	if err != nil {
		platform.UnlockAndClose(data)
		return nil, err
	}
	s.journal, _ = journal.Open(journal.Dir(local.manifestPath())) // the server may have none
	return s, nil
}

func (s *spool) close() {
	s.unload()
	_ = os.RemoveAll(s.dir.Name())
	s.file.Close()
	s.dir.Close()
	platform.UnlockAndClose(s.data)
	if s.journal != nil {
		s.journal.Close()
	}
}

func (s *spool) path(name string) string { return filepath.Join(s.dir.Name(), name) }

// stage returns a spool with the group's Moment, or else with the input.
func (g *Group) stage(ctx context.Context, local *localServer, in *Input) (*spool, error) {
	s, err := g.newSpool(local, in)
	if err != nil {
		return nil, err
	}
	if g.Moment != nil {
		err = g.spoolMoment(ctx, local, s, *g.Moment)
	} else {
		err = g.spoolFile(ctx, local, s, in)
	}
	if err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

func (g *Group) spoolFile(ctx context.Context, local *localServer, s *spool, in *Input) error {
	defer in.close()
	err := in.open()
	if err != nil {
		return err
	}
	if in.chosen != "" {
		g.Notice("Reading " + in.chosen)
	}
	hash := sha256.New()
	err = s.fill(local, &meter{show: g.Progress, what: "read"}, func(out io.Writer) error {
		stream, err := in.decode()
		if err != nil {
			return err
		}
		_, err = io.Copy(io.MultiWriter(out, hash), stream)
		return err
	})
	if err != nil {
		return fmt.Errorf("cannot copy the file for checking: %w", err)
	}
	digest := hex.EncodeToString(hash.Sum(nil))
	if in.digest != "" && in.digest != digest {
		return errors.New("the file is damaged or has been replaced: its SHA-256 checksum has changed")
	}
	in.digest = digest
	return g.inspect(ctx, local, s, in)
}

func (s *spool) fill(local *localServer, progress io.Writer, write func(io.Writer) error) (err error) {
	s.file, err = os.OpenFile(s.path(spoolName), os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	out := &sparingWriter{file: s.file}
	err = write(io.MultiWriter(out, progress))
	if err != nil {
		return err
	}
	s.size = out.written
	return errors.Join(local.hand(s.file.Name()), local.hand(s.dir.Name()))
}

// checkRoom verifies that the local server can store the snapshot, and a new append-only file beside it.
func (s *spool) checkRoom() error {
	free, total, err := platform.DiskSpace(s.data.Name())
	if err == nil && total > 0 && free < 2*s.size {
		return fmt.Errorf("%w in %s: the server needs %s, and %s is free", errDiskSpace, s.data.Name(), Megabytes(2*s.size), Megabytes(free))
	}
	return nil
}

// requirePassword returns the password with which the server logs in to a master. A server without one
// gets one until reset is called. If the command is killed first, a master without a password accepts it too.
func (l *localServer) requirePassword(ctx context.Context) (password string, reset func(), err error) {
	const prefix = "gosentinel-restore-"
	password = cmp.Or(l.config["masterauth"], l.config["primaryauth"])
	user := l.config["masteruser"]
	switch {
	case strings.HasPrefix(password, prefix):
		user = ""
	case password != "":
		return password, func() {}, nil
	}
	password = prefix + rand.Text()
	reset = func() {
		_ = l.configure(context.WithoutCancel(ctx), []setting{{"masterauth", ""}, {"masteruser", user}})
	}
	return password, reset, l.configure(ctx, []setting{{"masteruser", "default"}, {"masterauth", password}})
}

// serve offers the snapshot to the local server.
func (s *spool) serve(local *localServer, password string) (net.Listener, error) {
	master := standin.Master{Password: password, Sync: s.send}
	if local.config["tls-replication"] == "yes" {
		master.CertFile, master.KeyFile = pathOf(local.config, "tls-cert-file"), pathOf(local.config, "tls-key-file")
	}
	return master.Listen()
}

func (s *spool) send(conn net.Conn, _ string) {
	defer conn.Close()
	go func() { _, _ = io.Copy(io.Discard, conn) }() // acknowledgements
	err := sendSnapshot(conn, s.replID, io.NewSectionReader(s.file, 0, s.size))
	// The server passes the data on only while its own link is up.
	for err == nil {
		time.Sleep(time.Second)
		_, err = conn.Write(resp.AppendCommand(nil, "PING"))
	}
}

// sendSnapshot replies to PSYNC with a full sync at offset 0.
func sendSnapshot(conn net.Conn, replID string, snapshot *io.SectionReader) error {
	_, err := fmt.Fprintf(conn, "+FULLRESYNC %s 0\r\n$%d\r\n", replID, snapshot.Size())
	if err != nil {
		return err
	}
	_, err = io.Copy(conn, snapshot)
	return err
}
