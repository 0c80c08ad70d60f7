package cmdargs

import (
	"strconv"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/internal/periods"
)

// Debug runs SENTINEL DEBUG on p and returns the reply. Without arguments it lists the periods.
// The changes before an invalid argument stay in effect.
//
// Rule: K-2.12.
func Debug(p *periods.Periods, args [][]byte) resp.Value {
	if len(args) == 0 {
		var out []resp.Value
		for name, period := range p.All() {
			out = append(out, resp.Str(name), resp.Str(strconv.FormatInt(period.Milliseconds(), 10)))
		}
		return resp.Pairs(out...)
	}
	for ; len(args) > 0; args = args[2:] {
		name := string(args[0])
		period := p.Find(name)
		if period == nil || len(args) < 2 {
			return resp.Err("ERR Unknown option or number of arguments for SENTINEL DEBUG '" + Echo(name) + "'")
		}
		n, ok := resp.ParseInt(args[1])
		if !ok || n < 1 || n > conf.MaxNumber {
			return resp.Err("ERR Invalid argument '" + Echo(string(args[1])) + "' for SENTINEL DEBUG '" + Echo(name) + "'")
		}
		*period = time.Duration(n) * time.Millisecond
	}
	return resp.OK
}
