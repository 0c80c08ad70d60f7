package testbed

import "time"

// Sharded starts a Redis Cluster of three masters, each with so many replicas, all at
// 127.0.0.1, and waits until all nodes agree on it. The masters come first, each with a
// third of the slots; the first replica of nodes[i] is nodes[i+3]. Lines are further ones
// of each redis.conf.
func (b *Bed) Sharded(replicas int, lines ...string) ([]*Redis, error) {
	const shards = 3
	c, err := b.RedisCluster(RedisClusterOptions{
		Layout:      [][]int{make([]int, 1+replicas), make([]int, 1+replicas), make([]int, 1+replicas)},
		Places:      []Place{{IP: "127.0.0.1"}},
		NodeTimeout: 2 * time.Second,
		Lines:       lines,
	})
	if err != nil {
		return nil, err
	}
	var nodes []*Redis
	for k := range 1 + replicas {
		for shard := range shards {
			nodes = append(nodes, c.Shard(shard)[k].Redis)
		}
	}
	return nodes, nil
}
