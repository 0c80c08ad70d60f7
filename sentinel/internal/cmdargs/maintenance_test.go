package cmdargs

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestParseMaintenance(t *testing.T) {
	id := strings.Repeat("a", 40)
	for words, want := range map[string]Maintenance{
		"":                                 {Action: MaintenanceStatus},
		"off":                              {Action: MaintenanceOff},
		"OFF FORCE":                        {},
		"ON":                               {},
		"ON 5 NOW":                         {},
		"on 60 force":                      {Action: MaintenanceOn, Duration: time.Minute, Force: true},
		"ON 0":                             {Action: MaintenanceOn, HasBadValue: true},
		"ON 61":                            {Action: MaintenanceOn, HasBadValue: true},
		"TOLD 0 7 " + id:                   {Action: MaintenanceFromPeer, Stamp: 7, By: id},
		"TOLD 9223372036854775807 7 " + id: {Action: MaintenanceFromPeer, Duration: time.Minute, Stamp: 7, By: id},
		"TOLD -1 7 " + id:                  {Action: MaintenanceFromPeer, HasBadValue: true},
		"TOLD 1 0 " + id:                   {Action: MaintenanceFromPeer, HasBadValue: true},
		"TOLD 1 7 x":                       {Action: MaintenanceFromPeer, HasBadValue: true},
	} {
		assert.Equal(t, want, ParseMaintenance(bytes.Fields([]byte(words)), time.Minute), words)
	}
}
