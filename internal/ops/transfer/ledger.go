package transfer

import (
	"encoding/gob"
	"errors"
	"io"
	"os"
	"time"
)

// ledger lists the keys that a restore has written, so that it can look them up at the end. It is a file
// without a name, because the keys of all inputs may not fit into memory.
type ledger struct {
	file    *os.File
	encoder *gob.Encoder
}

type writtenBatch struct {
	Database int
	Keys     []writtenKey
}

type writtenKey struct {
	Name      string
	ExpiresAt int64 // in Unix milliseconds, or 0
}

func (k writtenKey) hasExpired() bool {
	return k.ExpiresAt > 0 && k.ExpiresAt <= time.Now().UnixMilli()
}

func newLedger(dir string) (*ledger, error) {
	file, err := os.CreateTemp(dir, partialPrefix)
	if err != nil {
		return nil, err
	}
	return &ledger{file, gob.NewEncoder(file)}, os.Remove(file.Name())
}

func (l *ledger) add(b writtenBatch) error { return l.encoder.Encode(b) }

func (l *ledger) each(visit func(writtenBatch) error) error {
	_, err := l.file.Seek(0, io.SeekStart)
	decoder := gob.NewDecoder(l.file)
	for err == nil {
		var b writtenBatch
		err = decoder.Decode(&b)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = visit(b)
		}
	}
	return err
}

// close accepts nil.
func (l *ledger) close() {
	if l != nil {
		l.file.Close()
	}
}
