package syntax

import (
	"errors"
	"fmt"
	"math/big"
	"strconv"
	"strings"
	"time"
)

// Bool reads yes/no, true/false, on/off or 1/0 in any letter case.
func Bool(s string) (bool, error) {
	switch strings.ToLower(s) {
	case "yes", "true", "on", "1":
		return true, nil
	case "no", "false", "off", "0":
		return false, nil
	}
	return false, errors.New("expected yes or no")
}

// Choice returns the one of the lower-case words that s names in any letter case.
// If the words include yes and no, or off, every form that Bool reads names those.
func Choice(s string, words ...string) (string, error) {
	on, notBool := Bool(s)
	for _, word := range words {
		if strings.EqualFold(s, word) || notBool == nil && (on && word == "yes" || !on && (word == "no" || word == "off")) {
			return word, nil
		}
	}
	return "", errors.New("expected one of " + strings.Join(words, ", "))
}

// Path reads the name of an optional file. It returns "" for none and for what Bool
// reads as no, and usual for what Bool reads as yes; ./no names a file called "no".
func Path(s, usual string) string {
	on, notBool := Bool(s)
	switch {
	case on:
		return usual
	case notBool == nil || strings.EqualFold(s, "none"):
		return ""
	}
	return s
}

// Int reads a decimal integer from least to most.
func Int(s string, least, most int64) (int64, error) {
	n, err := strconv.ParseInt(s, 10, 64)
	if err != nil || n < least || n > most {
		return 0, fmt.Errorf("expected a number from %d to %d", least, most)
	}
	return n, nil
}

// Duration reads a time such as 500ms, 1.5s, 2min, 1h30m or 7d in any letter case.
// A number without a unit counts in bare; with bare 0, only 0 needs no unit.
func Duration(s string, bare time.Duration) (time.Duration, error) {
	wrong := errors.New("expected a duration such as 500ms, 5s or 2m")
	s = strings.TrimPrefix(s, "+")
	if s != "" && strings.Trim(s, digits) == "" {
		n, ok := scale(s, int64(bare))
		if !ok || bare == 0 && strings.Trim(s, "0") != "" {
			return 0, wrong
		}
		return time.Duration(n), nil
	}
	var sum time.Duration
	for rest := strings.ToLower(s); ; {
		var number, unit string
		number, unit, rest = cutQuantity(rest)
		n, ok := scale(number, int64(timeUnits[unit]))
		if sum += time.Duration(n); !ok || timeUnits[unit] == 0 || sum < 0 {
			return 0, wrong
		}
		if rest == "" {
			return sum, nil
		}
	}
}

var timeUnits = map[string]time.Duration{
	"ns": 1, "us": time.Microsecond, "µs": time.Microsecond, "μs": time.Microsecond,
	"ms": time.Millisecond, "msec": time.Millisecond, "millisecond": time.Millisecond, "milliseconds": time.Millisecond,
	"s": time.Second, "sec": time.Second, "secs": time.Second, "second": time.Second, "seconds": time.Second,
	"m": time.Minute, "min": time.Minute, "mins": time.Minute, "minute": time.Minute, "minutes": time.Minute,
	"h": time.Hour, "hour": time.Hour, "hours": time.Hour, "d": 24 * time.Hour, "day": 24 * time.Hour, "days": 24 * time.Hour,
}

// Millis reads a Duration of whole milliseconds from least to most. A number
// without a unit counts in milliseconds.
func Millis(s string, least, most time.Duration) (time.Duration, error) {
	d, err := Duration(s, time.Millisecond)
	if err != nil || d < least || d > most || d%time.Millisecond != 0 {
		return 0, fmt.Errorf("expected a duration from %d to %d ms, as a number of milliseconds or with a unit (ms, s, m, h)",
			least.Milliseconds(), most.Milliseconds())
	}
	return d, nil
}

// Size reads a number of bytes from least to most. The units are those of
// redis.conf (k is 1000, kb is 1024) and of Kubernetes (Ki), in any letter case.
func Size(s string, least, most int64) (int64, error) {
	number, unit, rest := cutQuantity(strings.ToLower(strings.TrimPrefix(s, "+")))
	factor := sizeUnits[unit]
	n, ok := scale(number, factor)
	if !ok || factor == 0 || rest != "" || factor == 1 && strings.Contains(number, ".") || n < least || n > most {
		return 0, fmt.Errorf("expected a size from %s to %s, in bytes or with a unit (kb, mb, gb)", formatSize(least), formatSize(most))
	}
	return n, nil
}

var sizeUnits = map[string]int64{
	"": 1, "b": 1, "k": 1e3, "m": 1e6, "g": 1e9, "t": 1e12,
	"kb": 1 << 10, "ki": 1 << 10, "kib": 1 << 10, "mb": 1 << 20, "mi": 1 << 20, "mib": 1 << 20,
	"gb": 1 << 30, "gi": 1 << 30, "gib": 1 << 30, "tb": 1 << 40, "ti": 1 << 40, "tib": 1 << 40,
}

func formatSize(n int64) string {
	for _, unit := range []string{"gb", "mb", "kb"} {
		if n > 0 && n%sizeUnits[unit] == 0 {
			return strconv.FormatInt(n/sizeUnits[unit], 10) + unit
		}
	}
	return strconv.FormatInt(n, 10)
}

const digits = "0123456789"

// cutQuantity splits off the first number and the unit that follows it.
func cutQuantity(s string) (number, unit, rest string) {
	rest = strings.TrimLeft(s, digits+".")
	number = s[:len(s)-len(rest)]
	end := strings.IndexAny(rest, digits+".")
	if end < 0 {
		end = len(rest)
	}
	return number, strings.TrimSpace(rest[:end]), rest[end:]
}

// scale multiplies a decimal number by factor without rounding errors, and rounds down.
func scale(number string, factor int64) (int64, bool) {
	const longest = 64 // keeps the arithmetic cheap
	if len(number) > longest {
		return 0, false
	}
	whole, fraction, _ := strings.Cut(number, ".")
	n, ok := new(big.Int).SetString(whole+fraction, 10)
	if !ok {
		return 0, false
	}
	n.Mul(n, big.NewInt(factor))
	n.Quo(n, new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(len(fraction))), nil))
	return n.Int64(), n.IsInt64()
}
