package proxyd

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/readlimit"
	"gosentinel/internal/resp"
	"gosentinel/internal/tlsconf"
)

// maxFileSize limits the settings file and password files, which have a few lines.
const maxFileSize = 1 << 20

// Settings are those of one address.
type Settings struct {
	Listen    []string // host:port, unix:path or fd:number
	ReadOnly  []string // as Listen, for who only reads
	Master    string
	Sentinels []string // host:port; more are found through these
	User      string   // at the Sentinels
	Password  string
	Map       map[string]string // announced addresses, and where they are from here
	Lease     time.Duration     // 0 = by the master's down-after
	Hold      time.Duration     // less than 0 = by the master's down-after
	Drain     time.Duration
	Clients   int
	Threads   int
	Control   string // path of the control socket; "" = there is none
	HTTP      string // address for /metrics and the probes; "" means off

	ClientBuffer int64 // bytes buffered for one client
	TotalBuffer  int64 // bytes buffered for all clients; 0 means the default, which depends on the cgroup

	// In the place of Master and Sentinels.
	Cluster         []string // host:port of nodes of a Redis Cluster; more are found through these
	Shard           string   // host:port of a node: the address leads to the master of its shard only; "" = to all
	ClusterUser     string   // for the proxy's own questions to the nodes
	ClusterPassword string
	SplitMSet       bool // MSET over several slots is a request for each key

	TLS TLS

	// Parent is whoever has started the process, who uses Ask at the other end.
	// When he is gone ParentGone is called, which ends ctx of Run. nil = nobody.
	Parent     *net.UnixConn
	ParentGone func()
}

// TLS are the settings of encrypted connections.
type TLS struct {
	tlsconf.Settings
	Listen         []string
	Clients        string // whether they need a certificate: yes, no or optional
	Master, Others bool   // connections to the master, and to Sentinels, are encrypted
}

// option reads the words behind its name into the settings; the text says what is wrong.
type option struct {
	words int // how many; 0 = one or more
	set   func(s *Settings, words []string) string
}

// options are all there are, by name.
//
// Rule: P-6, P-119.
var options = map[string]option{
	"listen": {0, func(s *Settings, w []string) string {
		s.Listen = append(s.Listen, w...)
		return wrongAddress(w)
	}},
	"master": {1, func(s *Settings, w []string) string {
		s.Master = w[0]
		return ""
	}},
	"sentinel": {0, hostPorts("expected <host>:<port>", func(s *Settings, addrs []string) { s.Sentinels = append(s.Sentinels, addrs...) })},
	"cluster":  {0, hostPorts("expected <host>:<port>", func(s *Settings, addrs []string) { s.Cluster = append(s.Cluster, addrs...) })},
	"cluster-shard": {0, func(s *Settings, w []string) string {
		bad := hostPorts("expected <host>:<port>", func(s *Settings, addrs []string) { s.Shard = addrs[0] })(s, w)
		if bad == "" && len(w) > 1 && strings.Contains(w[0], ":") {
			return "expected one node; list additional seed nodes with the cluster option"
		}
		return bad
	}},
	"cluster-user":      {1, text(func(s *Settings) *string { return &s.ClusterUser })},
	"cluster-pass":      {1, text(func(s *Settings) *string { return &s.ClusterPassword })},
	"cluster-pass-file": {1, contents(func(s *Settings) *string { return &s.ClusterPassword })},
	"cross-slot-mset":   {1, yes(func(s *Settings) *bool { return &s.SplitMSet })},
	"sentinel-user": {1, func(s *Settings, w []string) string {
		s.User = w[0]
		return ""
	}},
	"sentinel-pass": {1, func(s *Settings, w []string) string {
		s.Password = w[0]
		return ""
	}},
	"sentinel-pass-file": {1, contents(func(s *Settings) *string { return &s.Password })},
	"control": {1, func(s *Settings, w []string) string {
		path, ok := strings.CutPrefix(w[0], "unix:")
		if s.Control = path; !ok || path == "" {
			return "expected unix:<path>"
		}
		return ""
	}},
	"http": {1, func(s *Settings, w []string) string {
		s.HTTP = w[0]
		return wrongAddress(w)
	}},
	"map": {2, func(s *Settings, w []string) string {
		s.Map[w[0]] = w[1]
		return ""
	}},
	"read-only-listen": {0, func(s *Settings, w []string) string {
		s.ReadOnly = append(s.ReadOnly, w...)
		return wrongAddress(w)
	}},
	"tls-listen": {0, func(s *Settings, w []string) string {
		s.TLS.Listen = append(s.TLS.Listen, w...)
		return wrongAddress(w)
	}},
	"tls-cert-file":            {1, text(func(s *Settings) *string { return &s.TLS.Server.CertFile })},
	"tls-key-file":             {1, text(func(s *Settings) *string { return &s.TLS.Server.KeyFile })},
	"tls-key-file-pass":        {1, text(func(s *Settings) *string { return &s.TLS.Server.Password })},
	"tls-client-cert-file":     {1, text(func(s *Settings) *string { return &s.TLS.Client.CertFile })},
	"tls-client-key-file":      {1, text(func(s *Settings) *string { return &s.TLS.Client.KeyFile })},
	"tls-client-key-file-pass": {1, text(func(s *Settings) *string { return &s.TLS.Client.Password })},
	"tls-ca-cert-file":         {1, text(func(s *Settings) *string { return &s.TLS.CAFile })},
	"tls-ca-cert-dir":          {1, text(func(s *Settings) *string { return &s.TLS.CADir })},
	"tls-protocols":            {1, text(func(s *Settings) *string { return &s.TLS.Protocols })},
	"tls-ciphers":              {1, text(func(s *Settings) *string { return &s.TLS.Ciphers })},
	"tls-ciphersuites":         {1, text(func(s *Settings) *string { return &s.TLS.CipherSuites })},
	"tls-auth-clients":         {1, text(func(s *Settings) *string { return &s.TLS.Clients }, "yes", "no", "optional")},
	"tls-master":               {1, yes(func(s *Settings) *bool { return &s.TLS.Master })},
	"tls-sentinel":             {1, yes(func(s *Settings) *bool { return &s.TLS.Others })},

	"lease":       {1, millis(func(s *Settings) *time.Duration { return &s.Lease }, 100, 1000)},
	"hold":        {1, millis(func(s *Settings) *time.Duration { return &s.Hold }, 0, 60000)},
	"drain":       {1, millis(func(s *Settings) *time.Duration { return &s.Drain }, 0, 600000)},
	"max-clients": {1, number(func(s *Settings) *int { return &s.Clients }, 1, 1000000)},
	"threads":     {1, number(func(s *Settings) *int { return &s.Threads }, 1, 256)},

	"client-buffer-limit": {1, bufferSize(func(s *Settings) *int64 { return &s.ClientBuffer })},
	"total-buffer-limit":  {1, bufferSize(func(s *Settings) *int64 { return &s.TotalBuffer })},
}

// hostPorts takes addresses of servers.
func hostPorts(bad string, add func(s *Settings, addrs []string)) func(*Settings, []string) string {
	return func(s *Settings, w []string) string {
		if len(w) == 2 && !strings.Contains(w[0], ":") { // as sentinel.conf has addresses
			w = []string{net.JoinHostPort(w[0], w[1])}
		}
		for _, addr := range w {
			if _, _, err := net.SplitHostPort(addr); err != nil {
				return bad
			}
		}
		add(s, w)
		return ""
	}
}

// contents takes a file with one line.
func contents(field func(*Settings) *string) func(*Settings, []string) string {
	return func(s *Settings, w []string) string {
		text, err := readlimit.File(w[0], maxFileSize)
		if err != nil {
			return err.Error()
		}
		*field(s) = strings.TrimRight(string(text), "\r\n")
		return ""
	}
}

func wrongAddress(words []string) string {
	for _, addr := range words {
		if _, _, err := net.SplitHostPort(addr); err != nil && !strings.HasPrefix(addr, "unix:") {
			return "expected <host>:<port>, unix:<path> or fd:<number>"
		}
	}
	return ""
}

func text(field func(*Settings) *string, allowed ...string) func(*Settings, []string) string {
	return func(s *Settings, w []string) string {
		if len(allowed) > 0 && !slices.Contains(allowed, w[0]) {
			return "expected one of " + strings.Join(allowed, ", ")
		}
		*field(s) = w[0]
		return ""
	}
}

func yes(field func(*Settings) *bool) func(*Settings, []string) string {
	return func(s *Settings, w []string) string {
		*field(s) = w[0] == "yes"
		if w[0] != "yes" && w[0] != "no" {
			return "expected yes or no"
		}
		return ""
	}
}

func number(field func(*Settings) *int, least, most int) func(*Settings, []string) string {
	return func(s *Settings, w []string) string {
		n, err := strconv.Atoi(w[0])
		if err != nil || n < least || n > most {
			return fmt.Sprintf("expected a number from %d to %d", least, most)
		}
		*field(s) = n
		return ""
	}
}

func millis(field func(*Settings) *time.Duration, least, most int) func(*Settings, []string) string {
	return func(s *Settings, w []string) string {
		n := 0
		bad := number(func(*Settings) *int { return &n }, least, most)(s, w)
		if bad == "" {
			*field(s) = time.Duration(n) * time.Millisecond
		}
		return bad
	}
}

var sizeUnits = map[string]int64{"": 1, "b": 1, "k": 1e3, "kb": 1 << 10, "m": 1e6, "mb": 1 << 20, "g": 1e9, "gb": 1 << 30}

// bufferSize parses a number of bytes with the units of redis.conf.
func bufferSize(field func(*Settings) *int64) func(*Settings, []string) string {
	return func(s *Settings, w []string) string {
		suffix := strings.TrimLeft(w[0], "0123456789")
		n, err := strconv.ParseInt(strings.TrimSuffix(w[0], suffix), 10, 64)
		unit, known := sizeUnits[strings.ToLower(suffix)]
		if err != nil || !known || n > (1<<40)/unit || n*unit < 64<<10 {
			return "expected a size from 64kb to 1024gb, such as 256mb"
		}
		*field(s) = n * unit
		return ""
	}
}

// Parse reads the arguments of the sub-command: a file, or none, and `--option value…`,
// which wins. The error has all that is wrong, a line each.
func Parse(args []string) (Settings, error) {
	if len(args) == 0 || strings.HasPrefix(args[0], "--") {
		return parse("", "", args)
	}
	text, err := readlimit.File(args[0], maxFileSize)
	if err != nil {
		return Settings{}, err
	}
	return parse(args[0], string(text), args[1:])
}

// parse is Parse for the text of a file that is called name.
func parse(name, text string, args []string) (Settings, error) {
	s := Settings{Map: map[string]string{}, Hold: -1, Drain: 5 * time.Second, Clients: 10000, Threads: 1,
		ClientBuffer: defaultClientBuffer, TLS: TLS{Clients: "yes"}}
	var wrong []error
	apply := func(where string, words []string) {
		if bad := s.apply(words); bad != "" {
			wrong = append(wrong, fmt.Errorf("%s: %s", where, bad))
		}
	}
	for k, line := range strings.Split(text, "\n") {
		words, ok := resp.AppendWords[string](nil, strings.TrimSpace(line))
		if !ok {
			wrong = append(wrong, fmt.Errorf("%s:%d: unbalanced quotes", name, k+1))
		} else if len(words) > 0 && !strings.HasPrefix(words[0], "#") {
			apply(fmt.Sprintf("%s:%d: %s", name, k+1, words[0]), words)
		}
	}
	for len(args) > 0 {
		n := 1
		for n < len(args) && !strings.HasPrefix(args[n], "--") {
			n++
		}
		apply(args[0], append([]string{strings.TrimPrefix(args[0], "--")}, args[1:n]...))
		args = args[n:]
	}
	for _, c := range []struct {
		wrong bool
		text  string
	}{
		{len(s.Listen)+len(s.TLS.Listen) == 0, "missing required option: listen"},
		{s.Master == "" && !s.Sharded(), "missing required option: master"},
		{len(s.Sentinels) == 0 && !s.Sharded(), "missing required option: sentinel"},
	} {
		if c.wrong {
			wrong = append(wrong, errors.New(c.text))
		}
	}
	for _, text := range s.Contradictions() {
		wrong = append(wrong, errors.New(text))
	}
	return s, errors.Join(wrong...)
}

// Sharded reports whether the address leads to a Redis Cluster.
//
// Rule: P-70, P-77.
func (s *Settings) Sharded() bool { return len(s.Cluster) > 0 || s.Shard != "" }

// Contradictions say what cannot be set together, or not alone.
func (s *Settings) Contradictions() (all []string) {
	if s.Sharded() && (s.Master+s.User+s.Password != "" || len(s.Sentinels)+len(s.ReadOnly) > 0 || s.Lease > 0) {
		all = append(all, "master, sentinel, sentinel-user, sentinel-pass, lease and read-only-listen cannot be used with cluster or cluster-shard")
	}
	if len(s.TLS.Listen) > 0 && (s.TLS.Server.CertFile == "" || s.TLS.Server.KeyFile == "") {
		all = append(all, "tls-listen needs tls-cert-file and tls-key-file")
	}
	return all
}

// CheckFiles says which certificate or key cannot be used; nil = all can, or none is set.
func (s *Settings) CheckFiles() error {
	_, err := newConfigs(&s.TLS)
	return err
}

// Leads tells where the address leads: the name of the master, or nodes of the cluster.
func (s *Settings) Leads() string {
	if s.Sharded() {
		return strings.Join(s.seeds(), " ")
	}
	return s.Master
}

// seeds are the nodes that the settings name.
func (s *Settings) seeds() []string {
	if s.Shard == "" {
		return s.Cluster
	}
	return append([]string{s.Shard}, s.Cluster...)
}

func (s *Settings) apply(words []string) string {
	o, ok := options[strings.ToLower(words[0])]
	switch {
	case !ok:
		return "unknown option"
	case len(words) == 1, o.words > 0 && len(words) != o.words+1:
		return "wrong number of values"
	}
	return o.set(s, words[1:])
}
