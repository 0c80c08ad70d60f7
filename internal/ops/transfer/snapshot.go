package transfer

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc64"
	"io"

	"gosentinel/internal/data/datafile"
	"gosentinel/internal/wire/reply"
)

const (
	headerBytes  = 9 // "REDIS0011" or "VALKEY080"
	trailerBytes = 9 // the end marker and the checksum
	endMarker    = 0xff
	// keptHeadBytes reaches the first database, unless the snapshot has unusually large functions.
	keptHeadBytes = 1 << 20
)

// jones is the CRC-64 variant of snapshots, with the polynomial in reflected form.
var jones = crc64.MakeTable(0x95ac9329ac4bc9b5)

// checker verifies a snapshot that is written to it, in constant memory.
type checker struct {
	size       int64
	crc        uint64
	head, tail []byte
}

func (c *checker) Write(p []byte) (int, error) {
	c.size += int64(len(p))
	c.crc = ^crc64.Update(^c.crc, jones, p) // this variant inverts nothing
	c.head = append(c.head, p[:min(len(p), keptHeadBytes-len(c.head))]...)
	c.tail = append(c.tail, p[max(0, len(p)-trailerBytes):]...)
	c.tail = c.tail[max(0, len(c.tail)-trailerBytes):]
	return len(p), nil
}

// hasChecksum is false for a snapshot of a server with rdbchecksum no.
func (c *checker) hasChecksum() bool { return binary.LittleEndian.Uint64(c.tail[1:]) != 0 }

// keys takes the size of the first database from the snapshot. Those of the others lie behind values in
// formats that only the server can read, so they come from its INFO.
func (c *checker) keys(source reply.Fields) int64 {
	header := datafile.ReadHeader(bytes.NewReader(c.head))
	keys := header.FirstKeys
	for database, n := range keysByDatabase(source) {
		isCounted := header.IsEmpty || (header.FirstKeys > 0 && int64(database) <= header.FirstDatabase)
		if !isCounted {
			keys += n
		}
	}
	return keys
}

// verify completes a sentence about the snapshot.
func (c *checker) verify() error {
	switch {
	case c.size == 0:
		return errors.New("is empty")
	case !isSnapshot(c.head):
		return errors.New("is not an RDB file")
	case isCompressed(c.head):
		return errors.New("is compressed as a whole, and cannot be verified; set rdbcompression yes")
	case c.size < headerBytes+trailerBytes || c.tail[0] != endMarker:
		return errors.New("is truncated")
	case c.hasChecksum() && c.crc != 0: // the CRC of data followed by its CRC is 0
		return errors.New("is corrupt: its checksum is wrong")
	}
	return nil
}

// checksumEnd returns the first offset at which the data ends in its own checksum, or 0 if there is none.
// Testing only the whole file would accept two snapshots in a row.
func checksumEnd(r io.Reader) (int64, error) {
	var crc, lastEight uint64
	var offset, end int64
	buffer := make([]byte, 64<<10)
	for {
		n, err := r.Read(buffer)
		for _, b := range buffer[:n] {
			crc = jones[byte(crc)^b] ^ (crc >> 8)
			offset++
			followsMarker := lastEight>>56 == endMarker
			lastEight = lastEight<<8 | uint64(b)
			// The CRC reaches 0 early if the checksum ends in zeros, so the last match of such a run counts.
			if crc != 0 && end > 0 {
				return end, nil
			}
			if crc == 0 && followsMarker {
				end = offset
			}
		}
		if errors.Is(err, io.EOF) {
			return end, nil
		}
		if err != nil {
			return 0, err
		}
	}
}
