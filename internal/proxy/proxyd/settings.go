package proxyd

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"os"
	"slices"
	"strings"
	"time"
	"unicode"

	"gosentinel/conf"
	"gosentinel/internal/proxy/managed"
	"gosentinel/internal/sys/readlimit"
	"gosentinel/internal/sys/tlsconf"
	"gosentinel/internal/wire/certname"
	"gosentinel/internal/wire/syntax"
)

// maxFileSize limits the settings file, which has a few lines.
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

	SocketMode  fs.FileMode   // of Unix listeners; 0 means the default
	IdleTimeout time.Duration // 0 means that idle clients stay connected

	RefuseWhenIsolated bool // refuse remote clients during a network partition

	ManagedBy managed.Owner // the owner of the servers' configuration

	ClientBuffer int64 // bytes buffered for one client
	TotalBuffer  int64 // bytes buffered for all clients; 0 means the default, which depends on the cgroup

	// In the place of Master and Sentinels.
	Cluster         []string // host:port of nodes of a Redis Cluster; more are found through these
	Shard           string   // host:port of a node: the address leads to the master of its shard only; "" = to all
	ClusterUser     string   // for the proxy's own questions to the nodes
	ClusterPassword string
	NodeTimeout     time.Duration // the cluster's setting, if ClusterUser may not read it
	SplitMSet       bool          // MSET over several slots is a request for each key

	TLS TLS

	sentinelURL, clusterURL syntax.Address // the scheme and credentials of the URLs so far

	// Parent is the socket to the parent process, which calls Ask on the other end, or nil if there is
	// none. When the parent exits, ParentGone is called, which ends the ctx of Run.
	Parent     *net.UnixConn
	ParentGone func()
	// BorrowedCertificate says that the certificate for outgoing connections is the parent Sentinel's.
	BorrowedCertificate bool
	// BorrowedLogin says the same of the login to the servers.
	BorrowedLogin bool

	clientName    string                     // on the Sentinels; the server derives it from the open listeners
	passwordFiles map[string]conf.SecretFile // by the option that takes the password inline
	// latePasswordFile is why a password file could not be opened, which Read has also reported as a problem.
	latePasswordFile error
}

// TLS are the settings of encrypted connections.
type TLS struct {
	tlsconf.Settings
	Names          certname.Policy
	Listen         []string
	ReadOnly       []string // as Listen, for the read-only endpoint
	ClientData     string   // the certificate and key for outgoing connections in PEM, unless files name them
	Clients        string   // whether they need a certificate: yes, no or optional
	Master, Others bool     // connections to the master, and to Sentinels, are encrypted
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
	"listen": {0, listeners(func(s *Settings) *[]string { return &s.Listen })},
	"master": {1, text(func(s *Settings) *string { return &s.Master })},
	"sentinel": {0, func(s *Settings, w []string) string {
		addrs, bad := s.sentinelTarget().read(w)
		s.Sentinels = append(s.Sentinels, addrs...)
		return bad
	}},
	"cluster": {0, func(s *Settings, w []string) string {
		addrs, bad := s.clusterTarget().read(w)
		s.Cluster = append(s.Cluster, addrs...)
		return bad
	}},
	"cluster-shard":     {0, setShard},
	"cluster-user":      {1, text(func(s *Settings) *string { return &s.ClusterUser })},
	"cluster-pass":      {1, text(func(s *Settings) *string { return &s.ClusterPassword })},
	"cluster-pass-file": {1, passwordFile("cluster-pass")},
	"cross-slot-mset":   {1, yes(func(s *Settings) *bool { return &s.SplitMSet })},
	"sentinel-user": {1, func(s *Settings, w []string) string {
		s.User = w[0]
		return ""
	}},
	"sentinel-pass": {1, func(s *Settings, w []string) string {
		s.Password = w[0]
		return ""
	}},
	"sentinel-pass-file":       {1, passwordFile("sentinel-pass")},
	"control":                  {1, setControl},
	"http":                     {1, setHTTP},
	"map":                      {2, setMap},
	"read-only-listen":         {0, listeners(func(s *Settings) *[]string { return &s.ReadOnly })},
	"tls-listen":               {0, listeners(func(s *Settings) *[]string { return &s.TLS.Listen })},
	"tls-read-only-listen":     {0, listeners(func(s *Settings) *[]string { return &s.TLS.ReadOnly })},
	"unixsocketperm":           {1, value(func(s *Settings) *fs.FileMode { return &s.SocketMode }, parseSocketMode)},
	"tls-cert-file":            {1, text(func(s *Settings) *string { return &s.TLS.Server.CertFile })},
	"tls-key-file":             {1, text(func(s *Settings) *string { return &s.TLS.Server.KeyFile })},
	"tls-key-file-pass":        {1, text(func(s *Settings) *string { return &s.TLS.Server.Password })},
	"tls-alt-cert-file":        {1, text(func(s *Settings) *string { return &s.TLS.Alternative.CertFile })},
	"tls-alt-key-file":         {1, text(func(s *Settings) *string { return &s.TLS.Alternative.KeyFile })},
	"tls-alt-key-file-pass":    {1, text(func(s *Settings) *string { return &s.TLS.Alternative.Password })},
	"tls-client-cert-file":     {1, text(func(s *Settings) *string { return &s.TLS.Client.CertFile })},
	"tls-client-key-file":      {1, text(func(s *Settings) *string { return &s.TLS.Client.KeyFile })},
	"tls-client-key-file-pass": {1, text(func(s *Settings) *string { return &s.TLS.Client.Password })},
	"tls-ca-cert-file":         {1, text(func(s *Settings) *string { return &s.TLS.CAFile })},
	"tls-ca-cert-dir":          {1, text(func(s *Settings) *string { return &s.TLS.CADir })},
	"tls-protocols": {0, func(s *Settings, w []string) string {
		s.TLS.Protocols = strings.Join(syntax.List(w...), " ")
		return ""
	}},
	"tls-ciphers":      {1, text(func(s *Settings) *string { return &s.TLS.Ciphers })},
	"tls-ciphersuites": {1, text(func(s *Settings) *string { return &s.TLS.CipherSuites })},
	"tls-groups":       {1, text(func(s *Settings) *string { return &s.TLS.Groups })},
	"tls-auth-clients": {1, text(func(s *Settings) *string { return &s.TLS.Clients }, "yes", "no", "optional")},
	"tls-master":       {1, yes(func(s *Settings) *bool { return &s.TLS.Master })},
	"tls-sentinel":     {1, yes(func(s *Settings) *bool { return &s.TLS.Others })},

	"tls-verify-hostnames":   {1, text(func(s *Settings) *string { return &s.TLS.Names.Hostnames }, certname.Yes, certname.No, certname.Auto)},
	"tls-expected-peer-name": {1, value(func(s *Settings) *[]string { return &s.TLS.Names.Expected }, certname.ParseExpected)},
	certname.MembersSetting: {0, func(s *Settings, w []string) string {
		s.TLS.Names.Members = append(s.TLS.Names.Members, syntax.List(w...)...)
		return ""
	}},

	"master-user":      {1, text(func(s *Settings) *string { return &s.ClusterUser })},
	"master-pass":      {1, text(func(s *Settings) *string { return &s.ClusterPassword })},
	"master-pass-file": {1, passwordFile("master-pass")},

	"tls-ca-cert-data": {1, value(func(s *Settings) *string { return &s.TLS.CAData }, decodeData)},
	"tls-client-data":  {1, value(func(s *Settings) *string { return &s.TLS.ClientData }, decodeData)},

	"cluster-node-timeout": {1, millis(func(s *Settings) *time.Duration { return &s.NodeTimeout }, 1, 3600000)},

	"tls-key-file-pass-file":        {1, passwordFile("tls-key-file-pass")},
	"tls-client-key-file-pass-file": {1, passwordFile("tls-client-key-file-pass")},

	"lease":       {1, millis(func(s *Settings) *time.Duration { return &s.Lease }, 100, 1000)},
	"hold":        {1, millis(func(s *Settings) *time.Duration { return &s.Hold }, 0, 60000)},
	"drain":       {1, millis(func(s *Settings) *time.Duration { return &s.Drain }, 0, 600000)},
	"max-clients": {1, number(func(s *Settings) *int { return &s.Clients }, 1, 1000000)},
	"threads":     {1, number(func(s *Settings) *int { return &s.Threads }, 1, 256)},

	"refuse-when-isolated": {1, yes(func(s *Settings) *bool { return &s.RefuseWhenIsolated })},
	"managed-by":           {1, value(func(s *Settings) *managed.Owner { return &s.ManagedBy }, parseOwner)},

	"idle-timeout":        {1, value(func(s *Settings) *time.Duration { return &s.IdleTimeout }, parseIdleTimeout)},
	"client-buffer-limit": {1, bufferSize(func(s *Settings) *int64 { return &s.ClientBuffer })},
	"total-buffer-limit":  {1, bufferSize(func(s *Settings) *int64 { return &s.TotalBuffer })},
}

func text(field func(*Settings) *string, allowed ...string) func(*Settings, []string) string {
	return value(field, func(word string) (string, error) {
		if len(allowed) == 0 {
			return word, nil
		}
		return syntax.Choice(word, allowed...)
	})
}

// value is an option of one word that parse converts.
func value[T any](field func(*Settings) *T, parse func(string) (T, error)) func(*Settings, []string) string {
	return func(s *Settings, w []string) string {
		v, err := parse(w[0])
		if err != nil {
			return err.Error()
		}
		*field(s) = v
		return ""
	}
}

func yes(field func(*Settings) *bool) func(*Settings, []string) string {
	return value(field, syntax.Bool)
}

func number(field func(*Settings) *int, least, most int64) func(*Settings, []string) string {
	return value(field, func(word string) (int, error) {
		n, err := syntax.Int(word, least, most)
		return int(n), err
	})
}

func millis(field func(*Settings) *time.Duration, least, most time.Duration) func(*Settings, []string) string {
	return value(field, func(word string) (time.Duration, error) {
		return syntax.Millis(word, least*time.Millisecond, most*time.Millisecond)
	})
}

// managedByEnv is the default of managed-by. The chart uses it, so that its proxy.conf suits every image.
const managedByEnv = "GOSENTINEL_PROXY_MANAGED_BY"

// ControlEnv is the default of control. The systemd unit sets it, so that one file suits the unit and a container.
const ControlEnv = "GOSENTINEL_PROXY_CONTROL"

func decodeData(word string) (string, error) {
	data, err := base64.StdEncoding.DecodeString(word)
	if err != nil {
		return "", errors.New("expected the content of a PEM file in base64, on one line")
	}
	return string(data), nil
}

func parseOwner(word string) (managed.Owner, error) {
	owner, err := syntax.Choice(word, string(managed.Apply), string(managed.Helm), string(managed.Operator))
	return managed.Owner(owner), err
}

// parseIdleTimeout rejects values below a second, which are probably seconds as in Redis's timeout.
func parseIdleTimeout(word string) (time.Duration, error) {
	const longest = 30 * 24 * time.Hour
	d, err := syntax.Millis(word, 0, longest)
	if err != nil || d > 0 && d < time.Second {
		return 0, errors.New("expected 0, or a duration from 1s to 720h such as 300s; a number without a unit is milliseconds")
	}
	return d, nil
}

func bufferSize(field func(*Settings) *int64) func(*Settings, []string) string {
	return value(field, func(word string) (int64, error) { return syntax.Size(word, 64<<10, 1<<40) })
}

// Problem is one thing that is wrong with a proxy's settings.
type Problem struct {
	File    string
	Line    int // from 1; 0 for the command line and for the settings as a whole
	Message string
}

// Error returns the message with its position.
func (p Problem) Error() string {
	if p.Line == 0 {
		return p.Message
	}
	return fmt.Sprintf("%s:%d: %s", p.File, p.Line, p.Message)
}

// IsFile reports whether text is a proxy's file rather than a sentinel.conf.
func IsFile(text string) (found bool) {
	for _, line := range syntax.Lines(text) {
		words, _ := syntax.Words(strings.ToLower(line))
		switch {
		case len(words) < 2:
		case words[0] == "port", words[0] == "sentinel" && (words[1] == "monitor" || words[1] == "myid" || words[1] == "state-config-file"):
			return false
		case IsListenOption(words[0]), slices.Contains([]string{"master", "cluster", "cluster-shard"}, words[0]):
			found = true
		}
	}
	return found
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
	s, problems := Read(name, text, args)
	wrong := make([]error, len(problems))
	for i, p := range problems {
		wrong[i] = p
	}
	return s, errors.Join(wrong...)
}

// Read applies the text of a file and then the command line, and returns every problem.
//
// Rule: P-6.
func Read(name, text string, args []string) (s Settings, wrong []Problem) {
	s = Settings{Map: map[string]string{}, Hold: -1, Drain: 5 * time.Second, Clients: 10000, Threads: 1, NodeTimeout: defaultNode,
		ManagedBy: managed.Operator, ClientBuffer: defaultClientBuffer, TLS: TLS{Clients: "yes"}}
	given := map[string]bool{} // an invalid option is not reported as missing too
	apply := func(line int, dashes string, words []string) {
		given[strings.ToLower(words[0])] = true
		if bad := s.apply(words); bad != "" {
			shown := words[0]
			if end := strings.IndexFunc(shown, func(r rune) bool { return r == '=' || !unicode.IsPrint(r) }); end >= 0 {
				shown = shown[:end] + "..." // the rest may be a password
			} else if len(words) == 1 {
				shown = conf.Redact(shown) // a password may be attached to the name
			}
			wrong = append(wrong, Problem{name, line, dashes + syntax.Redact(shown) + ": " + bad})
		}
	}
	if owner := os.Getenv(managedByEnv); owner != "" {
		apply(0, managedByEnv+": ", []string{"managed-by", owner})
	}
	if control := os.Getenv(ControlEnv); control != "" {
		apply(0, ControlEnv+": ", []string{"control", control})
	}
	for n, line := range syntax.Lines(text) {
		if strings.Contains(line, "\x00") {
			return s, []Problem{{name, n, syntax.ErrEncoding.Error()}}
		}
		s.TLS.Names.Members = append(s.TLS.Names.Members, certname.CommentedMembers(line)...)
		if words, ok := syntax.Words(line); strings.Contains(strings.TrimSpace(line), "\r") && len(words) == 0 {
			wrong = append(wrong, Problem{name, n, "a carriage return does not end a line; convert the file to LF or CRLF line endings"})
		} else if !ok {
			wrong = append(wrong, Problem{name, n, "unbalanced quotes"})
		} else if len(words) > 0 {
			apply(n, "", words)
		}
	}
	for len(args) > 0 {
		n := 1
		for n < len(args) && !strings.HasPrefix(args[n], "--") {
			n++
		}
		words := []string{strings.TrimPrefix(args[0], "--")}
		if option, first, hasValue := syntax.CutFlag(args[0]); hasValue {
			words = []string{option, first}
		}
		apply(0, strings.TrimSuffix(args[0], strings.TrimPrefix(args[0], "--")), append(words, args[1:n]...))
		args = args[n:]
	}
	sharded := given["cluster"] || given["cluster-shard"]
	for _, c := range []struct {
		wrong bool
		text  string
	}{
		{!given["listen"] && !given["tls-listen"], "missing required option: listen"},
		{s.Master == "" && !sharded, "missing required option: master"},
		{!given["sentinel"] && !sharded, "missing required option: sentinel"},
	} {
		if c.wrong {
			wrong = append(wrong, Problem{Message: c.text})
		}
	}
	for _, text := range s.Contradictions() {
		wrong = append(wrong, Problem{Message: text})
	}
	return s, wrong
}

// Sharded reports whether the address leads to a Redis Cluster.
//
// Rule: P-70, P-77.
func (s *Settings) Sharded() bool { return len(s.Cluster) > 0 || s.Shard != "" }

// Contradictions say what cannot be set together, or not alone.
func (s *Settings) Contradictions() (all []string) {
	if s.Sharded() && (s.Master+s.User+s.Password != "" || len(s.Sentinels) > 0 || s.Lease > 0) {
		all = append(all, "master, sentinel, sentinel-user, sentinel-pass and lease cannot be used with cluster or cluster-shard")
	}
	if s.Sharded() && s.RefuseWhenIsolated {
		all = append(all, "refuse-when-isolated cannot be used with cluster or cluster-shard")
	}
	hasCertificate := s.TLS.Server.CertFile != "" && s.TLS.Server.KeyFile != ""
	if s.TLS.listenOption() != "" && !hasCertificate {
		all = append(all, s.TLS.listenOption()+" needs tls-cert-file and tls-key-file")
	}
	if s.sentinelURL.TLS && !s.TLS.Others {
		all = append(all, "tls-sentinel no contradicts the rediss:// URL of a Sentinel")
	}
	if s.clusterURL.TLS && !s.TLS.Master {
		all = append(all, "tls-master no contradicts the rediss:// URL of a cluster node")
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
		return unknownOption(words[0])
	case len(words) == 1, o.words > 0 && len(words) != o.words+1:
		return "wrong number of values"
	}
	return o.set(s, words[1:])
}

func unknownOption(typed string) string {
	name, _, hasValue := strings.Cut(strings.Trim(typed, "-:"), "=")
	switch meant := syntax.Nearest(name, slices.Sorted(maps.Keys(options))); {
	case syntax.InvisibleHint(typed) != "":
		return "unknown option; " + syntax.InvisibleHint(typed)
	case meant == "":
		return "unknown option"
	case hasValue:
		return "unknown option; write '" + meant + " <value>', without '='"
	default:
		return "unknown option; did you mean '" + meant + "'?"
	}
}
