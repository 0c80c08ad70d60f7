package dumptext

import (
	"bufio"
	"fmt"
	"io"
	"strings"
	"time"

	"gosentinel/conf"
	"gosentinel/quorum"
	"gosentinel/replication"
)

// Writer writes the lines of a dump.
type Writer struct{ w *bufio.Writer }

// NewWriter returns a Writer that buffers its output until Flush.
func NewWriter(w io.Writer) Writer { return Writer{bufio.NewWriter(w)} }

// Line writes one line, indented by depth. Errors surface at Flush.
func (d Writer) Line(depth int, format string, args ...any) {
	d.w.WriteString(strings.Repeat("  ", depth))
	fmt.Fprintf(d.w, format, args...)
	d.w.WriteByte('\n')
}

// Flush writes the buffered lines, and returns the first error of any write.
func (d Writer) Flush() error { return d.w.Flush() }

// Mono formats a monotonic time, with "-" for the distant past and "+" for the distant future.
func Mono(t time.Duration) string {
	switch {
	case t <= quorum.DistantPast:
		return "-"
	case t >= quorum.DistantFuture:
		return "+"
	}
	return t.String()
}

// Addr formats an address with both its host and its IP.
func Addr(a replication.Addr) string { return fmt.Sprintf("%q(%s):%d", a.Host, a.IP, a.Port) }

// Masked shows only whether a secret is set.
func Masked(s conf.Secret) string {
	if s.Reveal() == "" {
		return "-"
	}
	return s.String()
}

// Options formats the options of a master, each with a leading space. It masks secrets.
func Options(options *conf.Options) (text string) {
	for _, o := range conf.AllOptions() {
		if !o.IsOf(conf.OfMasters) {
			continue
		}
		value := o.Append(nil, options)
		if o.Secret && len(value) > 0 {
			value = []byte("***")
		}
		text += fmt.Sprintf(" %s=%q", o.Name, value)
	}
	return text
}
