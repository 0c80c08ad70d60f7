package resptable

import (
	"strconv"

	"gosentinel/conf"
	"gosentinel/internal/base/invariant"
	"gosentinel/internal/wire/resp"
	"gosentinel/quorum"
)

// Table collects rows of keys and values. The zero value is ready for use.
type Table struct {
	// Text is the encoded output so far.
	Text []byte
	// Proto is a connection's protocol version, 2 or 3, or 0. With a version, each row gets its
	// header, so Text is a reply to that connection. With 0, the caller gets the rows from Maps.
	Proto int

	fields int64 // keys and values in the current row
	head   int   // offset of the current row's header in Text
	rows   []row // only if Proto is 0
}

// row has the offset in Text at which a row ends, and its number of keys and values.
type row struct {
	end    int
	fields int64
}

// maxKeptBytes is the largest buffer that Maps keeps for the next listing.
const maxKeptBytes = 1 << 20

// Str adds a field to the current row.
func (t *Table) Str(key, value string) {
	t.Text = resp.AppendBulk(resp.AppendBulk(t.Text, key), value)
	t.fields += 2
}

// Int adds a number as a decimal bulk string, as Redis Sentinel does.
func (t *Table) Int(key string, n int64) {
	var digits [20]byte
	t.Bytes(key, strconv.AppendInt(digits[:0], n, 10))
}

// Epoch is Int for an epoch, which is unsigned.
func (t *Table) Epoch(key string, e quorum.Epoch) {
	var digits [20]byte
	t.Bytes(key, strconv.AppendUint(digits[:0], uint64(e), 10))
}

// Bytes is Str for a byte slice.
func (t *Table) Bytes(key string, value []byte) {
	t.Text = resp.AppendBulk(resp.AppendBulk(t.Text, key), value)
	t.fields += 2
}

// Option adds an option of a master, unless it is unset.
func (t *Table) Option(o *conf.Option, of *conf.Options) {
	// Format the value at the end of Text and remove it afterwards, because a separate buffer would
	// be allocated for each option.
	start := len(t.Text)
	t.Text = o.Append(t.Text, of)
	end := len(t.Text)
	if end > start {
		t.Bytes(o.Name, t.Text[start:end])
		t.Text = append(t.Text[:start], t.Text[end:]...)
	}
}

// StartRow starts a row. If Proto is set, it reserves two digits for the row's length.
func (t *Table) StartRow() {
	t.fields, t.head = 0, len(t.Text)
	switch t.Proto {
	case 0:
	case 3:
		t.Text = append(t.Text, "%00\r\n"...)
	default:
		t.Text = append(t.Text, "*00\r\n"...)
	}
}

// EndRow ends the current row. If Proto is set, the row's length must have two digits.
func (t *Table) EndRow() {
	n := t.fields
	switch t.Proto {
	case 0:
		t.rows = append(t.rows, row{len(t.Text), n})
		return
	case 3:
		n /= 2
	}
	invariant.That(10 <= n && n <= 99, "K-2.1", "row length %d does not fit the two-digit header", n)
	t.Text[t.head+1], t.Text[t.head+2] = byte('0'+n/10), byte('0'+n%10)
}

// Maps returns each row as a map, and empties the table.
func (t *Table) Maps() []resp.Value {
	text, start := string(t.Text), 0
	out := make([]resp.Value, len(t.rows))
	for i, r := range t.rows {
		out[i] = resp.Value{Kind: resp.Fields, Int: r.fields, Str: text[start:r.end]}
		start = r.end
	}
	if cap(t.Text) > maxKeptBytes {
		*t = Table{}
	}
	t.Text, t.rows = t.Text[:0], t.rows[:0]
	return out
}

// Value appends v as a whole reply. Proto must be set.
func (t *Table) Value(v resp.Value) { t.Text = resp.Append(t.Text, t.Proto, v) }

// ArrayHeader starts a reply of n rows. Proto must be set.
func (t *Table) ArrayHeader(n int) { t.Text = resp.AppendHeader(t.Text, '*', int64(n)) }
