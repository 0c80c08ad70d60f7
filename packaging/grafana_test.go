package packaging

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A legend shows nothing for a label that its query has aggregated away.
//
// Rule: O-99.
func TestGrafanaLegendsUseLabelsOfTheirQueries(t *testing.T) {
	targets := regexp.MustCompile(`"expr": ".*? by \(([^)]*)\).*\n\s*"legendFormat": "(.*)"`).FindAllStringSubmatch(read(t, "deploy/grafana/gosentinel.json"), -1)
	require.Greater(t, len(targets), 15)
	for _, target := range targets {
		for _, label := range regexp.MustCompile(`{{(\w+)}}`).FindAllStringSubmatch(target[2], -1) {
			require.Contains(t, strings.Split(target[1], ", "), label[1], target[0])
		}
	}
}
