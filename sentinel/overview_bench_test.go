package sentinel

import (
	"fmt"
	"testing"
	"time"
)

// BenchmarkOverviews measures one query of 16 healthy masters, which blocks the event loop.
func BenchmarkOverviews(b *testing.B) {
	boot := around(watched("mm0", "10.0.0.1", 6379, 2), 2, 2)
	for i := 1; i < 16; i++ {
		m := *boot.Masters[0]
		m.Name, m.Addr.Port = fmt.Sprintf("mm%d", i), 6379+i
		boot.Masters = append(boot.Masters, &m)
	}
	c, err := New(Stamp{Mono: time.Hour}, boot, 1)
	if err != nil {
		b.Fatal(err)
	}
	c.Start()
	b.ReportAllocs()
	for b.Loop() {
		c.Overviews(0, 16)
	}
}
