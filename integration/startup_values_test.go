package integration

import (
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"gosentinel/internal/wire/resp"
)

// faithfulArguments has one check per argument of a sentinel directive. A check accepts the
// values that Redis either rejects or preserves. Redis misreads other numbers and writes
// other text without the quotes that it needs (C-102). The tests of conf cover those values.
var faithfulArguments = map[string][]func(string) bool{
	"monitor":                         {isBareWord, isAnyWord, isSmallNumber, isSmallNumber},
	"known-replica":                   {isAnyWord, isAnyWord, isSmallNumber},
	"known-slave":                     {isAnyWord, isAnyWord, isSmallNumber},
	"known-sentinel":                  {isAnyWord, isAnyWord, isSmallNumber, isBareWord},
	"down-after-milliseconds":         {isAnyWord, isSmallNumber},
	"failover-timeout":                {isAnyWord, isSmallNumber},
	"master-reboot-down-after-period": {isAnyWord, isSmallNumber},
	"parallel-syncs":                  {isAnyWord, isSmallNumber},
	"config-epoch":                    {isAnyWord, isUnsigned(64)},
	"leader-epoch":                    {isAnyWord, isUnsigned(64)},
	"current-epoch":                   {isUnsigned(64)},
	"announce-port":                   {isUnsigned(16)},
	"auth-user":                       {isAnyWord, isBareWord},
	"auth-pass":                       {isAnyWord, isBareWord},
	"rename-command":                  {isAnyWord, isBareWord, isBareWord},
	"sentinel-user":                   {resp.IsPlain},
	"sentinel-pass":                   {resp.IsPlain},
}

// Nine digits always fit in a signed 32-bit integer, or in 64 bits with a unit such as gb.
var (
	isSmallNumber = regexp.MustCompile(`^-?\d{1,9}$`).MatchString
	largeNumber   = regexp.MustCompile(`\d{10}`)
)

func isAnyWord(string) bool {
	return true
}

func isBareWord(word string) bool {
	return word != "" && resp.IsPlain(word)
}

func isUnsigned(bits int) func(string) bool {
	return func(word string) bool {
		_, err := strconv.ParseUint(word, 10, bits)
		return err == nil
	}
}

// redisMishandles reports whether a line has a value that gosentinel deliberately treats
// differently from Redis. It checks decoded words, so quotes and escapes do not hide a value.
func redisMishandles(line string) bool {
	words, balanced := resp.AppendWords(nil, line)
	if !balanced || len(words) < 2 {
		return false
	}
	values := strings.Join(words[1:], " ")
	hasLineFeed := strings.Contains(values, "\n")
	switch strings.ToLower(words[0]) {
	case "sentinel":
		return hasLineFeed || hasUnfaithfulArgument(words[1], words[2:])
	case "user":
		// Redis writes the name without escaping its quotes.
		return hasLineFeed || strings.ContainsAny(words[1], `"'`)
	case "include":
		// Redis lets the file name split its log message.
		return hasLineFeed
	case "save", "client-output-buffer-limit", "cluster-link-sendbuf-limit":
		// Redis accepts numbers that overflow when it reads or writes these directives.
		return largeNumber.MatchString(values)
	}
	return false
}

func hasUnfaithfulArgument(directive string, arguments []string) bool {
	checks := faithfulArguments[strings.ToLower(directive)]
	if len(arguments) != len(checks) {
		// Both programs check the argument count before they read a value.
		return false
	}
	for i, isFaithful := range checks {
		if !isFaithful(arguments[i]) {
			return true
		}
	}
	return false
}

func TestStartupComparisonSkipsOnlyMishandledValues(t *testing.T) {
	for line, compared := range map[string]bool{
		`sentinel monitor m "a\nb" 0 1`:        false,
		`sentinel monitor m "a b" 0 1`:         true,
		`sentinel monitor "a b" 127.0.0.1 0 1`: false,
		`sentinel monitor m 127.0.0.1 "" 1`:    false,
		`sentinel monitor m 127.0.0.1 -1 1`:    true,
		`SENTINEL "config-epoch" m -1`:         false,
		`sentinel parallel-syncs m 0-3`:        false,
		`sentinel parallel-syncs m 0-3 extra`:  true,
		`sentinel announce-port 65536`:         false,
		`sentinel announce-port 65535`:         true,
		`sentinel auth-pass m "\"1"`:           false,
		`sentinel auth-pass m 'a\nb'`:          true,
		`user "a\x0Ab"`:                        false,
		`user "a'b"`:                           false,
		`user ""`:                              true,
		`save 1 18446744073709551615`:          false,
		`save 1 999999999`:                     true,
		`requirepass "a\nb"`:                   true,
	} {
		assert.Equal(t, compared, usable(line), line)
	}
}
