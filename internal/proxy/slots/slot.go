package slots

import "bytes"

// Count is how many slots a cluster has.
const Count = 1 << 14

// These stand for the slot of a request that does not have exactly one.
const (
	NoKeys  = -1 - iota // the request has no keys, or is malformed
	Several             // its keys are in different slots
	Unknown             // only a server can locate its keys
)

// crc is the table of CRC-16/XMODEM, by which the cluster's specification has the slots.
var crc = func() (t [256]uint16) {
	for i := range t {
		c := uint16(i) << 8
		for range 8 {
			if c&0x8000 != 0 {
				c = c<<1 ^ 0x1021
			} else {
				c <<= 1
			}
		}
		t[i] = c
	}
	return t
}()

// Of is the slot of a key: that of what is between its first { and the next }, if there is
// something.
func Of(key []byte) uint16 {
	if open := bytes.IndexByte(key, '{'); open >= 0 {
		if length := bytes.IndexByte(key[open+1:], '}'); length > 0 {
			key = key[open+1 : open+1+length]
		}
	}
	c := uint16(0)
	for _, b := range key {
		c = c<<8 ^ crc[byte(c>>8)^b]
	}
	return c % Count
}
