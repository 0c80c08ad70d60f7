package property

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/tier"
)

func second(n int) time.Time { return time.Unix(int64(1000+n), 0) }

// healthy returns a sample of a group whose master is on host 0.
func healthy(at int) sample {
	return sample{at: second(at), servers: [hosts]server{{master: true, upToDate: true}, {upToDate: true}, {upToDate: true}}}
}

func TestPrecondition(t *testing.T) {
	tier.Quick(t)
	all, none := []int{0, 1, 2}, []int(nil)
	for name, row := range map[string]struct {
		change func(*sample)
		owed   []int // the hosts whose embedded proxies must serve
	}{
		"healthy":                           {func(*sample) {}, all},
		"one replica is behind":             {func(s *sample) { s.servers[1] = server{} }, all},
		"both replicas are behind":          {func(s *sample) { s.servers[1], s.servers[2] = server{}, server{} }, none},
		"the master is down":                {func(s *sample) { s.servers[0] = server{} }, all},
		"the master and a replica are down": {func(s *sample) { s.servers[0], s.servers[1] = server{}, server{} }, none},
		"the master is down in maintenance": {func(s *sample) { s.servers[0], s.maintenance = server{}, true }, none},
		"the master is back in maintenance": {func(s *sample) { s.servers[0].master, s.maintenance = false, true }, all},
		"one Sentinel is down":              {func(s *sample) { s.sentinelDown[1] = true }, []int{0, 2}},
		"two Sentinels are down":            {func(s *sample) { s.sentinelDown = [hosts]bool{false, true, true} }, none},
		"the master is isolated":            {func(s *sample) { s.split(0, 1, 2) }, []int{1, 2}},
		"one link is cut":                   {func(s *sample) { s.split(0, 1) }, []int{0, 2}},
		"the reachable replica is behind":   {func(s *sample) { s.split(0, 1); s.servers[2] = server{} }, none},
		"all hosts are isolated":            {func(s *sample) { s.split(0, 1, 2); s.split(1, 2) }, none},
	} {
		s := healthy(0)
		row.change(&s)
		var owed []int
		for host := range hosts {
			if s.owes(client{host: host, embedded: true, to: second(1)}) {
				owed = append(owed, host)
			}
		}
		require.Equal(t, row.owed, owed, name)
	}
	s := healthy(0)
	s.sentinelDown[1] = true
	require.True(t, s.owes(client{host: 1, to: second(1)}), "a standalone proxy does not need the Sentinel of its host")
}

func TestLongestPause(t *testing.T) {
	tier.Quick(t)
	series := func(from, to int) (samples []sample) {
		for at := from; at <= to; at++ {
			samples = append(samples, healthy(at))
		}
		return samples
	}
	interrupted := series(0, 30)
	interrupted[8].servers = [hosts]server{}
	// The master is down from second 6 to 24, and both replicas stall.
	stalled := func(laterWrites int, afterwards server) []sample {
		samples := series(0, 30)
		for k := 6; k < len(samples); k++ {
			samples[k].writes = laterWrites
			if k < 25 {
				samples[k].servers = [hosts]server{{}, {stalled: true}, {stalled: true}}
			}
		}
		samples[25].servers[2] = afterwards
		return samples
	}
	for name, row := range map[string]struct {
		samples  []sample
		acks     []int
		ran      [2]int
		from, to int
	}{
		"between two writes":           {series(0, 30), []int{2, 5, 25, 28}, [2]int{0, 30}, 5, 25},
		"writes never resume":          {series(0, 30), []int{2, 5}, [2]int{0, 30}, 5, 30},
		"a new client is never served": {series(0, 30), nil, [2]int{12, 24}, 12, 24},
		"the precondition returns":     {interrupted, []int{5, 25}, [2]int{0, 30}, 9, 25},
		"the replicas stall":           {stalled(1, server{upToDate: true}), []int{5, 25}, [2]int{0, 30}, 5, 25},
		"a stalled replica was behind": {stalled(1, server{}), []int{1, 5, 25}, [2]int{0, 30}, 25, 30},
		"a stalled replica restarts":   {stalled(0, server{}), []int{5, 25}, [2]int{0, 30}, 5, 25},
		"samples are missing":          {append(series(0, 9), series(22, 30)...), []int{5}, [2]int{0, 30}, 22, 30},
	} {
		c := client{from: second(row.ran[0]), to: second(row.ran[1])}
		for _, at := range row.acks {
			c.acks = append(c.acks, second(at))
		}
		require.Equal(t, pause{from: second(row.from), to: second(row.to)}, longestPause(row.samples, c), name)
	}
}
