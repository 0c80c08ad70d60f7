package conf

import "gosentinel/internal/wire/resp"

// blanks are stripped from both ends of a line.
const blanks = " \t\r\n"

// splitWords cuts a line into words; false means unbalanced quotes.
func splitWords(line string) ([]string, bool) { return resp.AppendWords(nil, line) }
