package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"gosentinel/internal/wire/escape"
)

// form is how output looks.
//
// Rule: O-62.
type form struct {
	output    string // table, wide or json
	json      bool   // shorthand for -o json
	noHeaders bool
	utc       bool
	color     string // auto, always or never
}

func (f *form) register(c *cobra.Command) {
	flags := c.Flags()
	flags.StringVarP(&f.output, "output", "o", "table", "output `format`: table, wide (no truncation) or json")
	flags.BoolVar(&f.json, "json", false, "same as -o json")
	flags.BoolVar(&f.noHeaders, "no-headers", false, "omit column headers")
	flags.BoolVar(&f.utc, "utc", false, "show times in UTC")
	flags.StringVar(&f.color, "color", "auto", "`when` to use color: auto, always or never")
	complete(c, "output", []string{"table", "wide", "json"})
	complete(c, "color", []string{"auto", "always", "never"})

}

func (f *form) check() error {
	switch {
	case f.output != "table" && f.output != "wide" && f.output != "json":
		return fmt.Errorf("-o must be table, wide or json, not %q", f.output)
	case f.color != "auto" && f.color != "always" && f.color != "never":
		return fmt.Errorf("--color must be auto, always or never, not %q", f.color)
	case f.json:
		f.output = "json"
	}
	return nil
}

// widthOf is the width of the terminal that a command writes to, 0 if it is none.
func widthOf(c *cobra.Command) int {
	file, ok := c.OutOrStdout().(*os.File)
	if !ok {
		return 0
	}
	width, _, err := term.GetSize(int(file.Fd()))
	if err != nil {
		return 0
	}
	return width
}

// painter writes text of one width, with or without colour.
type painter struct {
	width   int // 0 = any
	colours bool
	headers bool
}

func (s *session) painter() painter {
	p := painter{width: s.world.width(s.cmd), headers: !s.form.noHeaders}
	plain := p.width == 0 || os.Getenv("NO_COLOR") != "" || os.Getenv("TERM") == "dumb"
	p.colours = s.form.color == "always" || s.form.color == "auto" && !plain
	if s.form.output == "wide" {
		p.width = 0
	}
	return p
}

// A mark says how the line behind it is to be taken, without colour too.
type mark byte

const (
	fine     mark = '.'
	busy     mark = '*'
	warning  mark = '!'
	trouble  mark = 'x'
	unmarked mark = ' '
)

// colours are those of the terminal's palette, by the mark.
var colours = map[mark]string{fine: "32", busy: "36", warning: "33", trouble: "31"}

func (p painter) paint(m mark, text string) string {
	if colour := colours[m]; p.colours && colour != "" {
		return "\x1b[" + colour + "m" + text + normal
	}
	return text
}

// table is lines of cells under names. A name with a leading > has its cells on the
// right.
type table struct {
	names []string
	lines []line
	spare []string // names of columns that go, in this order, where the last has no room
	// lastWidth is the room that the last column needs; 0 means lastRoom.
	lastWidth int
}

// lastRoom is how much room the last column is to have.
const lastRoom = 40

type line struct {
	mark  mark
	cells []string
}

// add takes a line. What a Sentinel has said must not command the terminal.
func (t *table) add(m mark, cells ...string) {
	for i := range cells {
		cells[i] = printable(cells[i])
	}
	t.lines = append(t.lines, line{m, cells})
}

// write lays a table out: two blanks between columns, and what does not fit is cut.
func (p painter) write(out io.Writer, t *table) error {
	var b strings.Builder
	for _, text := range p.lay(t) {
		b.WriteString(text + "\n")
	}
	_, err := io.WriteString(out, b.String())
	return err
}

// lay gives a table line by line.
func (p painter) lay(t *table) []string {
	if p.width > 0 {
		t = t.narrow(p.width)
	}
	widths := t.widths(p.headers)
	var all []string
	if p.headers {
		head := line{unmarked, make([]string, len(t.names))}
		for i, name := range t.names {
			head.cells[i] = strings.TrimPrefix(name, ">")
		}
		all = append(all, p.row(head, t.names, widths))
	}
	for _, l := range t.lines {
		all = append(all, p.row(l, t.names, widths))
	}
	return all
}

func (p painter) row(l line, names []string, widths []int) string {
	var b strings.Builder
	for i, cell := range l.cells {
		space := strings.Repeat(" ", widths[i]-utf8.RuneCountInString(cell))
		if strings.HasPrefix(names[i], ">") {
			cell = space + cell
		} else {
			cell += space
		}
		if i > 0 {
			b.WriteString("  ")
		}
		b.WriteString(cell)
	}
	text := strings.TrimRight(b.String(), " ")
	return p.paint(l.mark, string(l.mark)) + " " + cut(text, p.width-2)
}

// narrow takes columns away until the last has room.
func (t *table) narrow(width int) *table {
	room := cmp.Or(t.lastWidth, lastRoom)
	return t.withoutUntil(t.spare, func(t *table) bool { return t.span(len(t.names)-1)+room <= width })
}

// withoutUntil removes the named columns in order until the table fits.
func (t *table) withoutUntil(names []string, fits func(*table) bool) *table {
	for _, name := range names {
		if fits(t) {
			break
		}
		t = t.without(name)
	}
	return t
}

// span is the width of the first columns with their separators.
func (t *table) span(columns int) (width int) {
	for _, w := range t.widths(true)[:columns] {
		width += w + len("  ")
	}
	return width
}

func (t *table) without(column string) *table {
	i := slices.Index(t.names, column)
	less := &table{names: slices.Delete(slices.Clone(t.names), i, i+1), lines: slices.Clone(t.lines)}
	for j, l := range less.lines {
		less.lines[j].cells = slices.Delete(slices.Clone(l.cells), i, i+1)
	}
	return less
}

// widths are those of the columns.
func (t *table) widths(headers bool) []int {
	widths := make([]int, len(t.names))
	for i, name := range t.names {
		if headers {
			widths[i] = len(strings.TrimPrefix(name, ">"))
		}
		for _, l := range t.lines {
			widths[i] = max(widths[i], utf8.RuneCountInString(l.cells[i]))
		}
	}
	return widths
}

// cut shortens text to a width, with … for what is gone; a width below 1 is any.
func cut(text string, width int) string {
	if width < 1 || utf8.RuneCountInString(text) <= width {
		return text
	}
	return string([]rune(text)[:width-1]) + "…"
}

// writeJSON writes one document.
func writeJSON(out io.Writer, v any) error {
	e := json.NewEncoder(out)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	return e.Encode(escape.EncodeAll(v))
}

// orDash is text, or a dash for none.
func orDash(text string) string { return cmp.Or(text, "-") }

// clock is a time for people.
func (f *form) clock(t time.Time, layout string) string {
	if f.utc {
		return t.UTC().Format(layout)
	}
	return t.Local().Format(layout)
}

// thousands is n with a comma before each three digits.
func thousands(n int) string {
	text := fmt.Sprint(n)
	for i := len(text) - 3; i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}
