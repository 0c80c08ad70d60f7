package slots

import "hash/crc32"

// Masters are the ids of all nodes that have slots, sorted: the order in which SCAN goes through them. It is the same wherever
// slots move. When one takes the place of another they are others, and a cursor that was made for those before is one
// of the beginning: nobody could tell which of the new ones have been gone through.
//
// Rule: P-73.
type Masters []string

// Cursor is a place in a SCAN over all masters. The zero value is the beginning.
type Cursor struct {
	Own   uint64 // the cursor of the master
	Place int    // of the master among all
}

// A cursor is small where that can be: some drivers keep it in a floating-point number.
const (
	tailBits = 22 // for the place, and to recognise the masters
	// MaxOwn is the largest cursor of a master that fits: of a table with 2 million million places.
	MaxOwn = 1<<(63-tailBits) - 1
)

// mark recognises the masters; it is never 0, which is the cursor of the end.
func (m Masters) mark() uint64 {
	sum := uint32(0)
	for _, id := range m {
		sum = crc32.Update(sum, crc32.IEEETable, []byte(id))
	}
	return 1 + uint64(sum)%(1<<tailBits/uint64(len(m))-1)
}

// Number is a cursor as a client sees it. There is one master at least.
func (m Masters) Number(c Cursor) uint64 {
	return c.Own<<tailBits | m.mark()*uint64(len(m)) + uint64(c.Place)
}

// Cursor reads what Number gave, for whichever masters.
func (m Masters) Cursor(n uint64) Cursor {
	if !m.Recognizes(n) {
		return Cursor{}
	}
	return Cursor{Own: ServerCursor(n), Place: int(n % (1 << tailBits) % uint64(len(m)))}
}

// Recognizes reports whether Number made n for these masters.
//
// Rule: P-49.
func (m Masters) Recognizes(n uint64) bool {
	return n%(1<<tailBits)/uint64(len(m)) == m.mark()
}

// ServerCursor returns the server's own cursor in n, whichever masters n was made for.
func ServerCursor(n uint64) uint64 { return n >> tailBits }
