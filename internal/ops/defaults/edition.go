package defaults

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Edition numbers the versions of the templates. Releases 0.3.0 to 0.8.0 wrote editions 3 to 8.
type Edition int

// Current is the edition that init writes. Raise it with the first change of a template after a release.
const Current Edition = 9

// LocalProxies is the first edition whose applications use local proxies instead of HAProxy.
const LocalProxies Edition = 9

const oldest Edition = 3

// Stamp returns the line with which init records a file's edition. It is a comment, so that earlier releases
// accept it, and it travels with the file through git and init --from.
func Stamp() string {
	return fmt.Sprintf("# Defaults edition %d. Keep this line: later releases use it to tell your choices from their defaults.", Current)
}

var stamp = regexp.MustCompile(`(?mi)^\W*defaults edition (\d{1,4})\b`)

// marks identify the editions without a stamp. Each is text that only init wrote: a comment, or a permission at a
// position where no upgrade step put it. Any one is enough, so an edition is still known after most edits.
var marks = map[Edition][]string{
	4: {"# edit the copy at the top", "+psync +sync +replconf", "+config|rewrite +config|get +client|setname"},
	5: {"# during a network partition, the proxy", `# "gosentinel restore --at"`, "+sentinel|clusters +sentinel|cluster +sentinel|explain"},
	6: {"# if the only replica has been away"},
	7: {"# no sentinel command is large", "# a master whose host is lost is replaced", "+client|unpause +client|list +replconf", "#gosentinel cluster "},
	8: {"# this closes the idle connections", "# while there is a spare replica, a master", "+sentinel|replicas +sentinel|slaves +sentinel|sentinels"},
}

// Edition returns the edition of the templates from which init wrote a file.
func (d Directory) Edition(file string) Edition {
	// A file's own stamp comes first, because the file may have been copied from another directory.
	own := stampOf(d.Files[file])
	if own != 0 {
		return own
	}
	text := d.normalized()
	latest := max(oldest, stampOf(text))
	for edition, texts := range marks { // the order does not matter
		if slices.ContainsFunc(texts, func(mark string) bool { return strings.Contains(text, mark) }) {
			latest = max(latest, edition)
		}
	}
	return latest
}

func stampOf(text string) (latest Edition) {
	for _, match := range stamp.FindAllStringSubmatch(text, -1) {
		number, _ := strconv.Atoi(match[1]) // it has at most four digits
		latest = max(latest, Edition(number))
	}
	return latest
}

// normalized returns the lines of all shared files in no particular order, in lower case and with single spaces.
func (d Directory) normalized() string {
	var all strings.Builder
	for _, text := range d.Files { // the order does not matter
		for line := range strings.Lines(strings.ToLower(text)) {
			all.WriteString(strings.Join(strings.Fields(line), " ") + "\n")
		}
	}
	return all.String()
}

// isDeclined reports whether the operator has commented out a line that an upgrade step added.
func (d Directory) isDeclined(c Change) bool {
	text := d.normalized()
	commented := `(?m)^#[# ]*` + regexp.QuoteMeta(strings.ToLower(strings.TrimPrefix(c.Key, "#"))) + ` \S+$`
	wasUpgradeStep := c.Edition <= 8 // the templates have had examples in comments, which are no choice
	return wasUpgradeStep && regexp.MustCompile(commented).MatchString(text)
}
