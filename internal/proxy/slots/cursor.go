package slots

import "hash/crc32"

// Masters identifies the servers that a scan visits, in order. A cursor that was made for other
// servers restarts the scan, because it does not say which keys of the new ones have been returned.
//
// Rule: P-49, P-73.
type Masters []string

// Cursor is a position in a scan of all masters. The zero value is the beginning.
type Cursor struct {
	Own   uint64 // the server's cursor
	Place int    // the server's index in Masters
}

// A client sees one number: the server's cursor, followed by a tag that has the place and a checksum
// of the masters. Some libraries keep that number in a double, which is exact below 2^53. Servers
// that put the slot into their cursors need up to 41 bits, so a larger cursor gets a shorter tag.
// The two bits above the payload select its length.
const (
	exactBits   = 53
	payloadBits = exactBits - 2
	fullTagBits = 22
	// minChecksums bounds the chance that a shorter tag misses a change of masters. If there are
	// too many masters for that, the number has a full tag and exceeds 2^53.
	minChecksums = 64
	// MaxOwn is the largest server cursor that fits.
	MaxOwn = 1<<(63-fullTagBits) - 1
)

func tagBitsOf(form uint64) int { return [...]int{fullTagBits, 17, 13, 10}[form] }

// checksum is never 0, so that no number is 0, which ends a scan.
func (m Masters) checksum(tagBits int) uint64 {
	sum := uint32(0)
	for _, id := range m {
		sum = crc32.Update(sum, crc32.IEEETable, []byte(id))
	}
	return 1 + uint64(sum)%(m.checksums(tagBits)-1)
}

func (m Masters) checksums(tagBits int) uint64 { return uint64(1) << tagBits / uint64(len(m)) }

func (m Masters) encode(c Cursor, tagBits int) uint64 {
	return c.Own<<tagBits | m.checksum(tagBits)*uint64(len(m)) + uint64(c.Place)
}

// Number returns the cursor that a client sees. m must not be empty.
func (m Masters) Number(c Cursor) uint64 {
	for form := range uint64(1) << (exactBits - payloadBits) {
		tagBits := tagBitsOf(form)
		fits := c.Own < 1<<(payloadBits-tagBits)
		// The full tag would not exceed 2^53 here, so it could not be told from a short one.
		mustFit := c.Own < 1<<(exactBits-fullTagBits)
		if fits && (mustFit || m.checksums(tagBits) >= minChecksums) {
			return form<<payloadBits | m.encode(c, tagBits)
		}
	}
	return m.encode(c, fullTagBits)
}

func decode(n uint64) (own, tag uint64, tagBits int) {
	tagBits = fullTagBits
	if n < 1<<exactBits {
		tagBits = tagBitsOf(n >> payloadBits)
		n %= 1 << payloadBits
	}
	return n >> tagBits, n % (1 << tagBits), tagBits
}

// Cursor reverses Number. It returns the beginning if n was made for other masters.
func (m Masters) Cursor(n uint64) Cursor {
	if !m.Recognizes(n) {
		return Cursor{}
	}
	own, tag, _ := decode(n)
	return Cursor{Own: own, Place: int(tag % uint64(len(m)))}
}

// Recognizes reports whether Number made n for these masters.
func (m Masters) Recognizes(n uint64) bool {
	_, tag, tagBits := decode(n)
	return m.checksums(tagBits) > 1 && tag/uint64(len(m)) == m.checksum(tagBits)
}

// ServerCursor returns the server's own cursor in n, whichever masters n was made for.
func ServerCursor(n uint64) uint64 {
	own, _, _ := decode(n)
	return own
}
