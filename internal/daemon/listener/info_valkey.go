package listener

import (
	"maps"
	"time"

	"golang.org/x/sys/unix"
)

// ValkeyFacts are what INFO and HELLO add when the program stands in for Valkey's Sentinel.
//
// Rule: R-2.
type ValkeyFacts struct {
	Version string
	Zone    string // availability-zone
	// RedisCompatible is extended-redis-compatibility: HELLO names Redis, and
	// INFO has no server_mode.
	RedisCompatible bool
}

// These fields count what only a data server does.
var (
	zeroValkeyClients = zeros("watching_clients total_watched_keys")
	zeroValkeyStats   = zeros("total_net_cluster_slot_import_bytes total_net_cluster_slot_export_bytes expired_fields evicted_scripts " +
		"io_threaded_freed_objects io_threaded_accept_processed io_threaded_poll_processed io_threaded_total_prefetch_batches " +
		"io_threaded_total_prefetch_entries acl_access_denied_db")
)

// helloProduct returns the server and version fields of HELLO.
func (f *Facts) helloProduct() (name, version string) {
	if f.Valkey == nil || f.Valkey.RedisCompatible {
		return "redis", f.RedisVersion
	}
	return "valkey", f.Valkey.Version
}

// valkeyServerInfo appends the fields that identify Valkey. They follow redis_version.
func (s *Server) valkeyServerInfo(l *lines) {
	facts := s.o.Facts.Valkey
	l.str("server_name:", "valkey")
	l.str("valkey_version:", facts.Version)
	l.str("valkey_release_stage:", "ga")
	if !facts.RedisCompatible {
		l.str("server_mode:", "sentinel")
	}
	l.num("clients_hz:", int64(s.o.Facts.ConfiguredHz))
	l.str("availability_zone:", facts.Zone)
}

// valkeyInfo appends Valkey's additional fields at the end of a section.
func (s *Server) valkeyInfo(l *lines, section sections) {
	switch section {
	case clientsSection:
		l.num("pubsub_clients:", int64(s.hub.subscribers()))
		*l = append(*l, zeroValkeyClients...)
		s.pause.info(l, s.uptime())
	case statsSection:
		*l = append(*l, zeroValkeyStats...)
		l.kbps("expired_keys_with_volatile_items_stale_perc:", 0)
		l.count("client_query_buffer_limit_disconnections:", s.stats.overInput.Load())
		l.count("client_output_buffer_limit_disconnections:", s.stats.overOutput.Load())
		if s.o.CertificateUsers == nil { // otherwise the section already has the field
			l.count("acl_access_denied_tls_cert:", s.stats.deniedCert.Load())
		}
	case cpuSection:
		l.seconds("used_active_time_main_thread:", unix.NsecToTimeval(s.stats.busy.Load()))
	}
}

// info appends the state of CLIENT PAUSE.
func (p *pause) info(l *lines, now time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	left := max(time.Duration(p.until.Load())-now, 0)
	reason, actions := "client_pause", "write"
	if left == 0 {
		reason, actions = "none", "none"
	} else if p.all {
		actions = "all"
	}
	l.str("paused_reason:", reason)
	l.str("paused_actions:", actions)
	l.num("paused_timeout_milliseconds:", left.Milliseconds())
}

// subscribers returns the number of clients with at least one subscription.
func (h *hub) subscribers() int {
	h.topics.RLock()
	defer h.topics.RUnlock()
	clients := map[*client]struct{}{}
	for _, subs := range h.channels { // order does not matter
		maps.Copy(clients, subs)
	}
	for _, pattern := range h.patterns { // order does not matter
		maps.Copy(clients, pattern.subs)
	}
	return len(clients)
}
