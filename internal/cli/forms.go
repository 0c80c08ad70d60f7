package cli

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"gosentinel/internal/wire/syntax"
)

// keywordFlags take one of a few lower-case words.
var keywordFlags = []string{"output", "color", "for", "result"}

// acceptCommonForms makes the flags of c and its subcommands accept what settings
// accept: any letter case, yes and no, and all units of time.
//
// Rule: O-61.
func acceptCommonForms(c *cobra.Command) {
	c.Flags().SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		return pflag.NormalizedName(strings.ToLower(name))
	})
	c.Flags().VisitAll(func(f *pflag.Flag) {
		switch kind := f.Value.Type(); {
		case kind == "bool":
			f.Value = lenientFlag{f.Value, func(s string) (string, error) {
				on, err := syntax.Bool(s)
				return strconv.FormatBool(on), err
			}}
		case kind == "duration":
			if f.DefValue == "0s" {
				f.DefValue = "0" // help omits only the zero values that it recognizes
			}
			f.Value = lenientFlag{f.Value, func(s string) (string, error) {
				d, err := syntax.Duration(s, 0) // seconds and milliseconds are equally likely
				if err != nil {
					return "", errors.New("expected a duration with a unit, such as 30s or 2h")
				}
				return d.String(), nil
			}}
		case kind == "string" && slices.Contains(keywordFlags, f.Name):
			f.Value = lenientFlag{f.Value, func(s string) (string, error) { return strings.ToLower(s), nil }}
		}
	})
	for _, sub := range c.Commands() {
		acceptCommonForms(sub)
	}
}

// lenientFlag converts a value to the spelling that the flag's own parser reads.
type lenientFlag struct {
	pflag.Value
	canonical func(string) (string, error)
}

// Set also accepts what only the flag's own parser reads, such as "t" for true.
func (f lenientFlag) Set(typed string) error {
	text, err := f.canonical(typed)
	if err == nil {
		return f.Value.Set(text)
	}
	if f.Value.Set(typed) == nil {
		return nil
	}
	return err
}

// String hides the zero duration from help, as pflag does for an unwrapped flag.
func (f lenientFlag) String() string {
	if text := f.Value.String(); text != "0s" {
		return text
	}
	return "0"
}
