package cli

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// Keys that are more than a character.
const (
	keyUp, keyDown, keyPageUp, keyPageDown = "up", "down", "page up", "page down"
	keyEnter, keyEscape, keyBack, keyEnd   = "enter", "escape", "backspace", "interrupt"
)

// sequences are what terminals send for them.
var sequences = []struct{ bytes, key string }{
	{"\x1b[A", keyUp}, {"\x1bOA", keyUp}, {"\x1b[B", keyDown}, {"\x1bOB", keyDown}, {"\x1b[5~", keyPageUp}, {"\x1b[6~", keyPageDown},
	{"\r", keyEnter}, {"\n", keyEnter}, {"\x7f", keyBack}, {"\b", keyBack}, {"\x03", keyEnd}, {"\x04", keyEnd}, {"\x1b", keyEscape},
}

// split makes keys of what a terminal has sent at once.
func split(text string) (keys []string) {
	for text != "" {
		_, size := utf8.DecodeRuneInString(text)
		key := text[:size]
		for _, s := range sequences {
			if strings.HasPrefix(text, s.bytes) {
				key, size = s.key, len(s.bytes)
				break
			}
		}
		keys, text = append(keys, key), text[size:]
	}
	return keys
}

// What the terminal is told for the chosen line.
const reversed, normal = "\x1b[7m", "\x1b[0m"

// action is what a key press asks the screen loop to do.
type action int

const (
	stay action = iota
	leave
	explain
)

// screen is what `status --watch` shows. The zero value waits for a picture.
type screen struct {
	paint  painter
	clock  func(*picture) string
	now    *picture
	err    error  // why there is no newer picture
	filter string // part of a master's name
	typing bool   // the filter
	at     int    // the chosen line of those shown
	rows   int    // how many masters had room in the last frame
	text   string // an explanation that covers the tables; "" = none
	// withOptions completes the commands that a step suggests.
	withOptions func(string) string
}

// take shows something newer; the cursor stays with its master.
func (v *screen) take(s seen) {
	v.err = s.err
	if s.err != nil {
		return
	}
	chosen := v.chosen()
	v.now = s.picture
	if i := slices.IndexFunc(v.shown(), func(m standing) bool { return m.Name == chosen }); i >= 0 {
		v.at = i
	}
}

// shown are the masters that the filter lets through.
func (v *screen) shown() []standing {
	if v.now == nil {
		return nil
	}
	var some []standing
	for _, m := range v.now.Masters {
		if strings.Contains(m.Name, v.filter) {
			some = append(some, m)
		}
	}
	return some
}

// chosen is the name of the master under the cursor, "" if there is none.
func (v *screen) chosen() string {
	if some := v.shown(); v.at < len(some) {
		return some[v.at].Name
	}
	return ""
}

// press does what a key says.
func (v *screen) press(key string) action {
	switch {
	case key == keyEnd:
		return leave
	case v.text != "":
		v.text = "" // Press any key to return
	case v.typing:
		v.edit(key)
	case key == "q":
		return leave
	case key == "/":
		v.typing = true
	case key == keyEscape:
		v.filter, v.at = "", 0
	case key == keyEnter && v.chosen() != "":
		return explain
	default:
		v.move(key)
	}
	return stay
}

func (v *screen) edit(key string) {
	switch key {
	case keyEnter:
		v.typing = false
	case keyEscape:
		v.typing, v.filter = false, ""
	case keyBack:
		_, size := utf8.DecodeLastRuneInString(v.filter)
		v.filter = v.filter[:len(v.filter)-size]
	default:
		if utf8.RuneCountInString(key) == 1 && key >= " " {
			v.filter += key
		}
	}
	v.at = 0
}

func (v *screen) move(key string) {
	step := map[string]int{keyUp: -1, "k": -1, keyDown: 1, "j": 1, keyPageUp: -v.rows, keyPageDown: v.rows}[key]
	v.at = max(0, min(v.at+step, len(v.shown())-1))
}

// frame is the whole screen, drawn over the last.
func (v *screen) frame(height int) string {
	var lines []string
	foot := "/ filter   Up/Down select   Enter explain   q quit"
	switch {
	case v.text != "":
		lines, foot = strings.Split(strings.TrimSuffix(v.text, "\n"), "\n"), "Press any key to return"
		for i := range lines {
			lines[i] = cut(printable(lines[i]), v.paint.width)
		}
	case v.now == nil && v.err == nil:
		lines = []string{"Loading…"}
	case v.now != nil:
		lines = v.diagnosis(height / 2) // the tables keep the other half
		lines = append(lines, v.tables(height-2-len(lines))...)
	}
	if v.typing || v.filter != "" {
		foot = "/" + v.filter + "   Enter apply   Esc clear"
	}
	if v.err != nil {
		foot = v.err.Error()
	}
	lines = lines[:min(len(lines), max(0, height-1))]
	for len(lines) < height-1 {
		lines = append(lines, "")
	}
	return "\x1b[H" + strings.Join(append(lines, cut(foot, v.paint.width)), "\x1b[K\r\n") + "\x1b[K"
}

// diagnosis has the problems of the masters that the filter lets through, in at most height lines.
func (v *screen) diagnosis(height int) (lines []string) {
	notes := v.paint.wrapNotes(v.now.diagnosisNotes(v.shown()), v.withOptions)
	if len(notes) > height {
		notes = append(notes[:max(height-1, 0)], line{unmarked, []string{"… status without --watch shows the rest"}})
	}
	for _, l := range notes {
		lines = append(lines, v.paint.paint(l.mark, cut(l.cells[0], v.paint.width)))
	}
	return lines
}

// tables are the Sentinels, and as many masters around the chosen one as have room.
func (v *screen) tables(height int) []string {
	lines := append([]string{v.clock(v.now) + "  " + v.now.count(len(v.now.Masters))}, v.paint.lay(v.now.sentinels())...)
	some := v.shown()
	v.at = max(0, min(v.at, len(some)-1))
	v.rows = max(1, height-len(lines)-1)
	from := max(0, min(v.at-v.rows/2, len(some)-v.rows))
	for i, text := range v.paint.lay(mastersTable(some[from:min(len(some), from+v.rows)])) {
		if v.paint.headers && i == 0 {
			lines = append(lines, text)
			continue
		}
		if v.paint.headers {
			i--
		}
		if from+i == v.at {
			text = reversed + strings.ReplaceAll(text, normal, normal+reversed) + normal
		}
		lines = append(lines, text)
	}
	return lines
}
