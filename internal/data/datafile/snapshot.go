package datafile

import (
	"encoding/binary"
	"io"
	"strconv"
)

const (
	// preambleHeader begins the snapshots of Redis 6.2. Later servers append no commands to a snapshot.
	preambleHeader = "REDIS0009"
	checksumBytes  = 8
	timeBytes      = 8
	doubleBytes    = 8
	floatBytes     = 4
	streamIDBytes  = 16
)

// The first bytes of the records that Redis 6.2 writes in the RDB format.
const (
	typeString      = 0
	typeSet         = 2
	typeHash        = 4
	typeSortedSet   = 5
	typeModule      = 7
	typeIntSet      = 11
	typeSmallSorted = 12
	typeSmallHash   = 13
	typeList        = 14
	typeStream      = 15
	opModuleData    = 247
	opIdleTime      = 248
	opFrequency     = 249
	opField         = 250
	opTableSizes    = 251
	opExpiry        = 252
	opDatabase      = 254
	opEnd           = 255
)

// PreambleSize returns the size of the snapshot at the start of an append-only file of Redis 6.2, or 0 if there is none.
func PreambleSize(r io.Reader) (int64, error) {
	in := newInput(r)
	header, _ := in.buffer.Peek(len(preambleHeader)) // a Reader rejects a partial or unknown header
	if string(header) != preambleHeader {
		return 0, nil
	}
	in.expect(preambleHeader)
	for in.err == nil {
		switch kind := in.take(1)[0]; kind {
		case opEnd:
			in.skip(checksumBytes)
			return in.offset, in.err
		case opDatabase, opIdleTime:
			in.skipNumbers(1)
		case opTableSizes:
			in.skipNumbers(2)
		case opExpiry:
			in.skip(timeBytes)
		case opFrequency:
			in.skip(1)
		case opField:
			in.skipPair()
		case opModuleData:
			in.skipModuleData()
		default:
			in.skipString() // the key
			in.skipValue(kind)
		}
	}
	return 0, in.err
}

func (in *input) skipValue(kind byte) {
	switch kind {
	case typeString, typeIntSet, typeSmallSorted, typeSmallHash:
		in.skipString()
	case typeSet, typeList:
		in.repeat(in.number(), in.skipString)
	case typeHash:
		in.repeat(in.number(), in.skipPair)
	case typeSortedSet:
		in.repeat(in.number(), func() {
			in.skipString()
			in.skip(doubleBytes)
		})
	case typeModule:
		in.skipModuleData()
	case typeStream:
		in.repeat(in.number(), in.skipPair)
		in.skipNumbers(3) // the length and both halves of the last ID
		in.repeat(in.number(), in.skipConsumerGroup)
	default:
		in.fail(ErrFormat)
	}
}

func (in *input) skipConsumerGroup() {
	in.skipString()
	in.skipNumbers(2) // the last delivered ID
	pending := in.number()
	in.repeat(pending, func() {
		in.skip(streamIDBytes + timeBytes)
		in.skipNumbers(1) // the deliveries
	})
	consumers := in.number()
	in.repeat(consumers, func() {
		in.skipString()
		in.skip(timeBytes)
		in.skip(in.number() * streamIDBytes)
	})
}

func (in *input) skipModuleData() {
	const end, signed, unsigned, float, double, text = 0, 1, 2, 3, 4, 5
	in.skipNumbers(1) // the module's ID
	for in.err == nil {
		switch in.number() {
		case end:
			return
		case signed, unsigned:
			in.skipNumbers(1)
		case float:
			in.skip(floatBytes)
		case double:
			in.skip(doubleBytes)
		case text:
			in.skipString()
		default:
			in.fail(ErrFormat)
		}
	}
}

// The first byte of a number or a string gives its encoding. A byte below number14 is the number or length itself.
const (
	number14         = 0x40
	number32         = 0x80
	number64         = 0x81
	stringInt8       = 0xc0
	stringInt16      = 0xc1
	stringInt32      = 0xc2
	stringCompressed = 0xc3
)

func (in *input) number() uint64 { return in.numberAfter(in.take(1)[0]) }

func (in *input) numberAfter(first byte) uint64 {
	switch {
	case first < number14:
		return uint64(first)
	case first < number32:
		return uint64(first-number14)<<8 | uint64(in.take(1)[0])
	case first == number32:
		return uint64(binary.BigEndian.Uint32(in.take(4)))
	case first == number64:
		return binary.BigEndian.Uint64(in.take(8))
	}
	in.fail(ErrFormat)
	return 0
}

func (in *input) skipNumbers(n int) {
	for range n {
		in.number()
	}
}

func (in *input) skipPair() { in.repeat(2, in.skipString) }

func (in *input) skipString() {
	switch first := in.take(1)[0]; first {
	case stringInt8, stringInt16, stringInt32:
		in.skip(1 << (first - stringInt8))
	case stringCompressed:
		stored := in.number()
		in.skipNumbers(1) // the original size
		in.skip(stored)
	default:
		in.skip(in.numberAfter(first))
	}
}

// integerString reads a string that holds a non-negative integer.
func (in *input) integerString() int64 {
	first := in.take(1)[0]
	switch first {
	case stringInt8:
		return int64(in.take(1)[0])
	case stringInt16:
		return int64(binary.LittleEndian.Uint16(in.take(2)))
	case stringInt32:
		return int64(binary.LittleEndian.Uint32(in.take(4)))
	}
	n, err := strconv.ParseInt(string(in.take(int(first))), 10, 64)
	if err != nil {
		in.fail(ErrFormat)
	}
	return n
}
