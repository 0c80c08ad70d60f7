package localproxy

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	"gosentinel/internal/proxy/proxyd"
	"gosentinel/internal/sys/readlimit"
	"gosentinel/internal/wire/syntax"
)

// maxFileSize is the proxy's own limit.
const maxFileSize = 1 << 20

// fileName gives the instance of the unit, which must need no escaping.
var fileName = regexp.MustCompile(`^proxy-([A-Za-z0-9][A-Za-z0-9_.-]{0,127})\.conf$`)

// file is a valid configuration of a proxy.
type file struct {
	text string
	proxyd.Settings
}

func readFile(path string) (file, error) {
	text, err := readlimit.File(path, maxFileSize)
	if err != nil {
		return file{}, err
	}
	return parseFile(path, string(text))
}

func parseFile(path, text string) (file, error) {
	settings, problems := proxyd.Read(path, text, nil)
	var errs []error
	for _, problem := range problems {
		errs = append(errs, problem)
	}
	return file{text, settings}, errors.Join(errs...)
}

// listeningOn returns the text with other addresses in place of its listen lines.
func (f file) listeningOn(addresses []string) string {
	var lines []string
	for _, line := range syntax.Lines(f.text) {
		words, _ := syntax.Words(line) // parseFile has checked the quotes
		if len(words) == 0 || !strings.EqualFold(words[0], "listen") {
			lines = append(lines, line)
			continue
		}
		for _, address := range addresses {
			lines = append(lines, "listen "+syntax.RedisWord(address))
		}
		addresses = nil
	}
	return strings.Join(lines, "\n")
}

// servesGroupOf reports whether two files share an address, a CA or a password. No single change of a group replaces
// all of them, but two groups can have the same name.
func (f file) servesGroupOf(other file) bool {
	seeds := slices.Concat(other.Sentinels, other.Cluster)
	sharesSeed := slices.ContainsFunc(slices.Concat(f.Sentinels, f.Cluster), func(seed string) bool { return slices.Contains(seeds, seed) })
	sharesCA := f.TLS.CAData != "" && f.TLS.CAData == other.TLS.CAData
	sharesPassword := f.ClusterPassword != "" && f.ClusterPassword == other.ClusterPassword
	return sharesSeed || sharesCA || sharesPassword
}

// endpoint splits a listen address into the arguments of net.Dial.
func endpoint(address string) (network, rest string) {
	path, isUnix := strings.CutPrefix(address, "unix:")
	if isUnix {
		return "unix", path
	}
	return "tcp", address
}
