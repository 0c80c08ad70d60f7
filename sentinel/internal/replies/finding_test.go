package replies

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/sentinel/internal/resptable"
	"gosentinel/sentinel/status"
)

// Rule: G-8.
func TestFindingRow(t *testing.T) {
	var table resptable.Table
	WriteFinding(&table, status.Finding{Code: "c", Level: "l", Master: "m", Text: "t", Server: "h:1", Step: "s"}, "i", time.Second)
	require.Equal(t, "code c level l master m instance i since-ms 1000 text t server h:1 step s", rowText(table.Maps()[0]))
}
