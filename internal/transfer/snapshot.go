package transfer

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc64"
)

const (
	headerBytes  = 9 // "REDIS0011" or "VALKEY080"
	trailerBytes = 9 // the end marker and the checksum
	endMarker    = 0xff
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
	c.head = append(c.head, p[:min(len(p), headerBytes-len(c.head))]...)
	c.tail = append(c.tail, p[max(0, len(p)-trailerBytes):]...)
	c.tail = c.tail[max(0, len(c.tail)-trailerBytes):]
	return len(p), nil
}

// hasChecksum is false for a snapshot of a server with rdbchecksum no.
func (c *checker) hasChecksum() bool { return binary.LittleEndian.Uint64(c.tail[1:]) != 0 }

// verify completes a sentence about the snapshot.
func (c *checker) verify() error {
	switch {
	case c.size == 0:
		return errors.New("is empty")
	case !bytes.HasPrefix(c.head, []byte("REDIS")) && !bytes.HasPrefix(c.head, []byte("VALKEY")):
		return errors.New("is not an RDB file")
	case c.size < headerBytes+trailerBytes || c.tail[0] != endMarker:
		return errors.New("is truncated")
	case c.hasChecksum() && c.crc != 0: // the CRC of data followed by its CRC is 0
		return errors.New("is corrupt: its checksum is wrong")
	}
	return nil
}
