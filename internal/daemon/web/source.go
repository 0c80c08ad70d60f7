package web

import (
	"context"

	"gosentinel/sentinel"
	"gosentinel/sentinel/status"
)

// Masters returns all masters, at most a second old, for the metrics exporter.
func (s *Server) Masters() ([]status.Overview, error) { return s.overviews(context.Background()) }

// Details are all masters with all that is known around them.
func (s *Server) Details() ([]status.Detail, error) {
	all, err := s.Masters()
	details := make([]status.Detail, 0, len(all))
	for i := range all {
		d, err := s.detail(context.Background(), all[i].Name)
		if err != nil {
			return nil, err
		}
		if d.Name != "" { // else it is gone
			details = append(details, d)
		}
	}
	return details, err
}

// Vitals are how the Sentinel itself is.
func (s *Server) Vitals() (v status.Vitals, err error) {
	err = s.o.Core.Look(context.Background(), func(c *sentinel.Core) { v = c.Vitals() })
	return v, err
}
