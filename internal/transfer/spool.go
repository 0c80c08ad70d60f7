package transfer

import (
	"cmp"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"gosentinel/internal/resp"
	"gosentinel/internal/standin"
)

// spool is a private copy of a restore's input, so that the group gets the bytes that were checked.
type spool struct {
	data, dir *os.File // the server's directory and the spool's own, both locked
	file      *os.File
	size      int64
	replID    string // new, so that no server can continue from the replaced data
}

func newSpool(local *localServer) (*spool, error) {
	data, err := os.Open(local.config["dir"])
	if err != nil {
		return nil, err
	}
	err = tryLock(data)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		data.Close()
		return nil, errors.New("another restore is running on this host")
	}
	removeAbandoned(data.Name())
	var id [20]byte
	rand.Read(id[:])
	s := &spool{data: data, replID: hex.EncodeToString(id[:])}
	path, err := os.MkdirTemp(data.Name(), partialPrefix)
	if err == nil {
		s.dir, err = os.Open(path)
	}
	if err != nil {
		data.Close()
		return nil, err
	}
	_ = tryLock(s.dir) // without locks, removeAbandoned removes nothing
	return s, nil
}

func (s *spool) close() {
	_ = os.RemoveAll(s.dir.Name())
	s.file.Close()
	s.dir.Close()
	s.data.Close()
}

func (s *spool) fill(local *localServer, input io.Reader) (err error) {
	s.file, err = os.OpenFile(filepath.Join(s.dir.Name(), spoolName), os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	var check checker
	s.size, err = io.CopyBuffer(io.MultiWriter(&check, &sparingWriter{file: s.file}), input, make([]byte, copyBuffer))
	if err != nil {
		return err
	}
	err = check.verify()
	if err != nil {
		return fmt.Errorf("the file %w", err)
	}
	return errors.Join(local.hand(s.file.Name()), local.hand(s.dir.Name()), s.checkRoom())
}

// checkRoom verifies that the local server can store the snapshot, and a new append-only file beside it.
func (s *spool) checkRoom() error {
	free, total, err := diskSpace(s.data.Name())
	if err == nil && total > 0 && free < 2*s.size {
		return fmt.Errorf("%w in %s: the server needs %s, and %s is free", errDiskSpace, s.data.Name(), Megabytes(2*s.size), Megabytes(free))
	}
	return nil
}

// serve offers the snapshot to the local server, whose settings need no change for that.
func (s *spool) serve(local *localServer) (net.Listener, error) {
	master := standin.Master{Password: cmp.Or(local.config["masterauth"], local.config["primaryauth"]), Sync: s.send}
	if local.config["tls-replication"] == "yes" {
		master.CertFile, master.KeyFile = pathOf(local.config, "tls-cert-file"), pathOf(local.config, "tls-key-file")
	}
	return master.Listen()
}

func (s *spool) send(conn net.Conn, _ string) {
	defer conn.Close()
	go func() { _, _ = io.Copy(io.Discard, conn) }() // acknowledgements
	_, err := fmt.Fprintf(conn, "+FULLRESYNC %s 0\r\n$%d\r\n", s.replID, s.size)
	if err == nil {
		_, err = io.Copy(conn, io.NewSectionReader(s.file, 0, s.size))
	}
	// The server passes the data on only while its own link is up.
	for err == nil {
		time.Sleep(time.Second)
		_, err = conn.Write(resp.AppendCommand(nil, "PING"))
	}
}
