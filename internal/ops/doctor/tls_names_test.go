package doctor

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/certname"
)

// Rule: B-126.
func TestIdentityMismatchHasItsOwnRemedy(t *testing.T) {
	check := slices.DeleteFunc(slices.Clone(Checks), func(c Check) bool { return c.ID != "tls-mismatch" })
	for cause, remedy := range map[string]string{certname.MismatchPrefix + "no name": certname.Remedy, "possible TLS mismatch": "tls-replication"} {
		f := sound()
		all(f, func(m *Master) { m.TLSFailures = map[string]string{"10.0.0.2:6379": cause} })
		require.Contains(t, Run(f, check)[0].Findings[0].Fix, remedy)
	}
}
