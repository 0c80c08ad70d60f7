package survey

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"

	"gosentinel/internal/sys/tlsdiag"
)

// opCause is a network error that prints without the operation and addresses.
type opCause struct{ op *net.OpError }

func (e opCause) Error() string { return e.op.Err.Error() }
func (e opCause) Unwrap() error { return e.op }

// nameMismatch names the TLS mismatch, if one kept the node from replying at all.
func (a *Asker) nameMismatch(ctx context.Context, address string, answers []Answer) []Answer {
	if len(answers) == 0 || answers[0].Err == nil || Code(answers[0].Err) != "" || strings.HasPrefix(address, "/") || a.options.Dial != nil {
		return answers
	}
	cause := errors.Unwrap(answers[0].Err)
	if mismatch := tlsdiag.Confirm(ctx, address, cause, a.options.TLS != nil); mismatch != tlsdiag.None {
		return failed(len(answers), fmt.Errorf("%s: %w", address, mismatch.Wrap(cause)))
	}
	return answers
}

// WithTLS returns an Asker like a that uses config, or plaintext if config is nil.
func (a *Asker) WithTLS(config *tls.Config) *Asker {
	o := a.options
	o.TLS = config
	return New(o)
}
