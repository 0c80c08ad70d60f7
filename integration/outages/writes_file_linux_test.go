package outages

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/divergence"
	"gosentinel/internal/wire/resp"
)

const writesFile = "testdata/writes.txt"

// streamSetup replaces $STREAM.
const streamSetup = `EVAL "for i = 1, 6 do redis.call('XADD', KEYS[1], i, 'f', 'v') end redis.call('XGROUP', 'CREATE', KEYS[1], 'g', 0)" 1 $K` +
	" | XREADGROUP GROUP g a COUNT 4 STREAMS $K > | XACK $K g 1 2"

// writesLine is a line of writesFile, with one choice of its alternatives.
type writesLine struct {
	number     int
	commands   [][]string
	checkpoint string           // the next one in the file, or ""
	shows      []divergence.Bug // the bugs that it reproduces
	avoids     []divergence.Bug // the bugs whose workaround it is
}

var (
	labelPattern        = regexp.MustCompile(`^(shows|avoids) ([a-z -]+): `)
	alternativesPattern = regexp.MustCompile(`<([^<>]*,[^<>]*)>`)
)

func readWrites(t *testing.T) (lines []writesLine) {
	file, err := os.ReadFile(writesFile)
	require.NoError(t, err)
	sectionStart := 0
	for k, text := range strings.Split(string(file), "\n") {
		switch {
		case strings.HasPrefix(text, "["):
			for ; sectionStart < len(lines); sectionStart++ {
				lines[sectionStart].checkpoint = text
			}
		case text != "" && !strings.HasPrefix(text, "#"):
			for _, choice := range expandAlternatives(text) {
				lines = append(lines, parseWrites(t, k+1, choice))
			}
		}
	}
	return lines
}

func expandAlternatives(text string) (all []string) {
	at := alternativesPattern.FindStringSubmatchIndex(text)
	if at == nil {
		return []string{text}
	}
	for choice := range strings.SplitSeq(text[at[2]:at[3]], ",") {
		all = append(all, expandAlternatives(text[:at[0]]+choice+text[at[1]:])...)
	}
	return all
}

func parseWrites(t *testing.T, number int, text string) writesLine {
	line := writesLine{number: number}
	if label := labelPattern.FindStringSubmatch(text); label != nil {
		text = text[len(label[0]):]
		for id := range strings.FieldsSeq(label[2]) {
			k := slices.IndexFunc(divergence.Bugs, func(b divergence.Bug) bool { return b.ID == id })
			require.NotEqual(t, -1, k, "%s:%d: divergence.Bugs lacks %s", writesFile, number, id)
			if label[1] == "shows" {
				line.shows = append(line.shows, divergence.Bugs[k])
			} else {
				line.avoids = append(line.avoids, divergence.Bugs[k])
			}
		}
	}
	text = strings.ReplaceAll(text, "$STREAM", streamSetup)
	for words := range strings.SplitSeq(text, " | ") {
		command, ok := resp.AppendWords(nil, words)
		require.True(t, ok, "%s:%d has unbalanced quotes", writesFile, number)
		line.commands = append(line.commands, command)
	}
	return line
}

// fillIn replaces the variables of writesFile in a command.
func (w writer) fillIn(command []string, key string, last resp.Value) []string {
	variables := strings.NewReplacer("$K", key, "$SOON", fmt.Sprint(earlyTTL.Milliseconds()),
		"$REPLY", last.Str, "$LONG", strings.Repeat("x", 65), "$PORT", strconv.Itoa(w.otherPort))
	filled := slices.Clone(command)
	for k, word := range filled {
		if strings.Contains(word, "$") {
			filled[k] = variables.Replace(word)
		}
	}
	return filled
}

// lastBulk returns the value of $REPLY after the reply v.
func lastBulk(last, v resp.Value) resp.Value {
	if v.Kind == resp.Bulk {
		return v
	}
	return last
}
