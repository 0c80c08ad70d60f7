package testbed

import (
	"gosentinel/internal/wire/reply"
)

// LostWrites returns the text of the finding lost-writes on any Sentinel that responds, or "".
func (c *Cluster) LostWrites() string {
	for _, s := range c.Sentinels {
		findings, _ := s.Do("SENTINEL", "FINDINGS", c.Name) // Redis Sentinel and stopped ones have none
		for _, row := range findings.Elems {
			if fields := reply.FieldsOf(row); fields["code"] == "lost-writes" {
				return fields["text"]
			}
		}
	}
	return ""
}
