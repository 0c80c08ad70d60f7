package web

import (
	"context"
	"slices"
	"sync"
	"time"

	"gosentinel/sentinel"
	"gosentinel/sentinel/status"
)

const (
	// pageSize is how many masters one look covers.
	pageSize = 16
	// fresh is for how long what was seen is shown again, if no event says that it
	// has changed.
	fresh = time.Second
)

// cache is what all readers share: no look is made twice a second, however many
// ask.
//
// Rule: O-8.
type cache struct {
	mu    sync.Mutex // held during a query; other callers wait and share its result
	all   []status.Overview
	allAt time.Time

	ones  sync.Mutex
	one   map[string]seen
	stale bool // an event has come since all was seen
	news  int  // events that have come
}

// clusters are the Redis Clusters that are watched, as of one moment.
type clusters struct {
	mu  sync.Mutex // as in cache
	all []status.ClusterOverview
	at  time.Time
}

// Clusters returns all Redis Clusters, at most a second old. Callers must not modify the result.
//
// Rule: O-8, CL-84.
func (s *Server) Clusters(ctx context.Context) ([]status.ClusterOverview, error) {
	c := &s.clusters
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.at) < fresh {
		return c.all, nil
	}
	all := []status.ClusterOverview{}
	for more := true; more; { // one look each: one may have hundreds of shards
		err := s.o.Core.Look(ctx, func(core *sentinel.Core) {
			one := core.ClusterOverviews(len(all), 1)
			all, more = append(all, one...), len(one) > 0
		})
		if err != nil {
			return nil, err
		}
	}
	c.all, c.at = all, time.Now()
	return all, nil
}

type seen struct {
	overview status.Overview
	at       time.Time
}

// changed says that something has happened around a master.
func (c *cache) changed(master string) {
	c.ones.Lock()
	delete(c.one, master)
	c.stale = true
	c.news++
	c.ones.Unlock()
}

// overviews returns all masters, at most a second old. Callers must not modify the result.
func (s *Server) overviews(ctx context.Context) ([]status.Overview, error) {
	c := &s.masters
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ones.Lock()
	age, stale := time.Since(c.allAt), c.stale
	if !stale && age < fresh || age < fresh/4 {
		c.ones.Unlock()
		return c.all, nil
	}
	c.stale = false
	c.ones.Unlock()
	var all []status.Overview
	for more := true; more; {
		err := s.o.Core.Look(ctx, func(core *sentinel.Core) {
			page := core.Overviews(len(all), pageSize)
			all, more = append(all, page...), len(page) == pageSize
		})
		if err != nil {
			return nil, err
		}
	}
	// A master that is removed and added again between two pages appears twice.
	listed := make(map[string]bool, len(all))
	all = slices.DeleteFunc(all, func(o status.Overview) bool {
		duplicate := listed[o.Name]
		listed[o.Name] = true
		return duplicate
	})
	c.all, c.allAt = all, time.Now()
	return all, nil
}

// overview is one master; false if there is none of that name.
func (s *Server) overview(ctx context.Context, name string) (o status.Overview, ok bool, err error) {
	c := &s.masters
	c.ones.Lock()
	last, known := c.one[name]
	news := c.news
	c.ones.Unlock()
	if known && time.Since(last.at) < fresh/4 {
		return last.overview, true, nil
	}
	if err = s.o.Core.Look(ctx, func(core *sentinel.Core) { o, ok = core.Overview(name) }); err != nil || !ok {
		return o, ok, err
	}
	c.ones.Lock()
	defer c.ones.Unlock()
	if c.news != news {
		return o, true, nil // it may be from before the event
	}
	if c.one == nil || len(c.one) > maxRemembered {
		c.one = map[string]seen{}
	}
	c.one[name] = seen{o, time.Now()}
	return o, true, nil
}

// maxRemembered bounds the masters that were asked for by name.
const maxRemembered = 10000
