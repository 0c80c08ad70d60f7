package process

import (
	"fmt"
	"log/slog"
	"os"
	"strconv"
	"strings"

	"gosentinel/internal/sys/strerror"
)

// oomPath is where the kernel keeps how readily it kills the process.
const oomPath = "/proc/self/oom_score_adj"

// setOOMScore applies oom-score-adj. The first configured value is for this process, either relative
// to its initial score or absolute. The kernel's range is -1000 to 1000.
func setOOMScore(mode string, value int, path string, log *slog.Logger) {
	if mode != "relative" && mode != "absolute" {
		return
	}
	if mode == "relative" {
		text, _ := firstLine(path)
		base, _ := strconv.Atoi(text)
		value += base
	}
	value = max(-1000, min(1000, value))
	if err := os.WriteFile(path, []byte(strconv.Itoa(value)), 0); err != nil {
		log.Warn(fmt.Sprintf("Unable to write oom_score_adj: %s", strerror.Text(err)))
	}
}

// ValidLocale reports whether name has the form C, POSIX or ll_CC.encoding@variant. The locale
// has no other effect.
func ValidLocale(name string) bool {
	name, variant, hasVariant := strings.Cut(name, "@")
	name, encoding, hasEncoding := strings.Cut(name, ".")
	if hasVariant && !alphanumeric(variant) || hasEncoding && !alphanumeric(strings.ReplaceAll(encoding, "-", "")) {
		return false
	}
	language, country, hasCountry := strings.Cut(name, "_")
	switch {
	case name == "":
		return !hasEncoding && !hasVariant
	case name == "C" || name == "POSIX":
		return true
	default:
		return alphanumeric(language) && len(language) <= 3 && len(language) >= 2 &&
			(!hasCountry || len(country) == 2 && alphanumeric(country))
	}
}

// alphanumeric reports whether s is one or more ASCII letters and digits.
func alphanumeric(s string) bool {
	for i := 0; i < len(s); i++ {
		c := s[i] | 0x20
		if (c < 'a' || c > 'z') && (s[i] < '0' || s[i] > '9') {
			return false
		}
	}
	return s != ""
}

// SetOOMScore applies oom-score-adj. Any mode but "relative" and "absolute" does nothing.
func SetOOMScore(mode string, value int, log *slog.Logger) { setOOMScore(mode, value, oomPath, log) }
