package cli

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"math"
	"net"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"gosentinel/conf"
	"gosentinel/internal/daemon"
	"gosentinel/internal/survey"
	"gosentinel/internal/sys/readlimit"
	"gosentinel/internal/sys/tlsconf"
	"gosentinel/internal/wire/certname"
	"gosentinel/internal/wire/syntax"
)

// reach is whom to ask, and how; its flags are those of redis-cli.
//
// Rule: O-61.
type reach struct {
	host, socket   string
	port           int
	sentinels      []string
	uri            string
	targets        []string // set by options: the Sentinels to begin with, in order
	only           bool
	user, password string
	passwordFile   string
	askPassword    bool
	config         string
	profileRead    bool

	tls, insecure           bool
	caFile, caDir, sni      string
	certificate, privateKey string
	configTLS               tlsconf.Settings // from --config; the flags override it
	configState             *conf.State      // from --config; nil without it
	requirePass             conf.Secret      // the inline password of the default user in --config

	expectedNames, verifyHostnames string
	noVerifyHostname               bool
	hasHostFlag                    bool
	profileNames                   []string               // verify-names of the profile
	configNames                    certname.Policy        // from --config; the flags override it
	certificates                   *tlsconf.AddressMemory // outlasts a reload of the files
}

func (r *reach) register(c *cobra.Command) {
	f := c.Flags()
	f.Bool("help", false, "show this help") // -h is the host
	f.StringVarP(&r.host, "host", "h", "127.0.0.1", "Sentinel `host`")
	f.IntVarP(&r.port, "port", "p", 26379, "Sentinel `port`")
	f.StringVarP(&r.socket, "socket", "s", "", "`path` of the Sentinel's Unix socket, instead of host and port")
	f.StringArrayVar(&r.sentinels, "sentinel", nil, "Sentinel `host:port` or URL; if repeated or a comma-separated list, the first that responds is used")
	f.StringVarP(&r.uri, "uri", "u", "", "Sentinel `URL`, as redis[s]://[[user]:password@]host[:port]")
	f.BoolVar(&r.only, "only", false, "query only this Sentinel, not its peers")
	f.StringVar(&r.user, "user", "", "authenticate as this ACL `user`")
	f.StringVarP(&r.password, "pass", "a", "", "`password`; visible to other users, so prefer REDISCLI_AUTH or --askpass")
	f.StringVar(&r.passwordFile, "pass-file", "", "read the password from the first line of this `file`")
	f.BoolVar(&r.askPassword, "askpass", false, "prompt for the password")
	f.StringVar(&r.config, "config", "", "read the address, password and TLS settings from this sentinel.conf `file`")
	registerProfile(c)
	f.BoolVar(&r.tls, "tls", false, "connect with TLS")
	f.StringVar(&r.caFile, "cacert", "", "`file` of trusted CA certificates")
	f.StringVar(&r.caDir, "cacertdir", "", "`directory` of trusted CA certificates")
	f.StringVar(&r.certificate, "cert", "", "client certificate `file`")
	f.StringVar(&r.privateKey, "key", "", "client private key `file`")
	f.StringVar(&r.sni, "sni", "", "TLS server `name`; the certificate must match it")
	f.StringVar(&r.expectedNames, "tls-expected-peer-name", "", "certificates must have one of these `names`, separated by spaces")
	f.StringVar(&r.verifyHostnames, "tls-verify-hostnames", "", "`mode` yes requires that a certificate names its address; no, or auto (the default)")
	f.BoolVar(&r.noVerifyHostname, "no-verify-hostname", false, "the same as --tls-verify-hostnames no")
	r.certificates = new(tlsconf.AddressMemory)
	f.BoolVar(&r.insecure, "insecure", false, "skip certificate verification")
}

// addresses are the Sentinels to begin with, in order.
func (r *reach) addresses() []string { return r.targets }

// readTargets parses the addresses, and takes from URLs what no other flag says.
func (r *reach) readTargets(c *cobra.Command) error {
	flag, words := "--sentinel", r.sentinels
	switch {
	case r.socket != "":
		r.targets = []string{absolute(r.socket)}
		return nil
	case r.uri != "":
		flag, words = "--uri", append([]string{r.uri}, words...)
	case len(words) == 0:
		flag, words = "--host", []string{cmp.Or(r.host, "127.0.0.1")}
	}
	if r.port < 1 || r.port > math.MaxUint16 {
		return fmt.Errorf("--port: expected a number from 1 to %d", math.MaxUint16)
	}
	all, err := syntax.Addresses(words, r.port)
	if err != nil {
		return fmt.Errorf("%s: %w", flag, err)
	}
	url, err := syntax.CommonURL(all)
	if err != nil {
		return fmt.Errorf("%s: %w", flag, err)
	}
	if url.TLS && c.Flags().Changed("tls") && !r.tls {
		return fmt.Errorf("--tls=no contradicts the rediss:// URL of %s", flag)
	}
	r.tls, r.user = r.tls || url.TLS, cmp.Or(r.user, url.User)
	if url.Password != "" && !c.Flags().Changed("pass") {
		r.password = url.Password
		c.PrintErrln(visiblePassword)
	}
	r.targets = nil
	for _, a := range all {
		r.targets = append(r.targets, a.String())
	}
	return nil
}

const visiblePassword = "Warning: a password on the command line is visible to other users; use REDISCLI_AUTH or --askpass."

func absolute(path string) string {
	if whole, err := filepath.Abs(path); err == nil {
		return whole
	}
	return path
}

// options are how all nodes are reached.
func (r *reach) options(c *cobra.Command) (survey.Options, error) {
	if !r.profileRead {
		r.profileRead = true
		var err error
		r.profileNames, err = applyProfile(c)
		if err != nil {
			return survey.Options{}, err
		}
	}
	if r.config != "" {
		if err := r.readConfig(c); err != nil {
			return survey.Options{}, err
		}
	}
	if err := r.readTargets(c); err != nil {
		return survey.Options{}, err
	}
	hasPassword := r.password != "" || r.passwordFile != "" || r.askPassword
	if r.configState != nil && !hasPassword {
		r.password = r.configPassword(c)
	}
	o := survey.Options{User: r.user, Password: cmp.Or(r.password, os.Getenv(passwordVariable)), Certificates: r.certificates}
	if c.Flags().Changed("pass") {
		c.PrintErrln(visiblePassword)
	}
	if r.passwordFile != "" {
		if c.Flags().Changed("pass") || r.askPassword {
			return o, errors.New("--pass-file cannot be used with --pass or --askpass")
		}
		password, err := readPasswordFile(c, "--pass-file", r.passwordFile)
		if err != nil {
			return o, fmt.Errorf("--pass-file: %w", err)
		}
		o.Password = password
	}
	if r.askPassword {
		c.PrintErr("Password: ")
		typed, err := term.ReadPassword(int(os.Stdin.Fd()))
		c.PrintErrln()
		if err != nil {
			return o, fmt.Errorf("cannot read the password: %w", err)
		}
		o.Password = string(typed)
	}
	if !r.tls {
		return o, nil
	}
	var err error
	o.TLS, err = r.secure()
	return o, err
}

// readConfig takes from a sentinel.conf what the command line does not say.
func (r *reach) readConfig(c *cobra.Command) error {
	if _, err := readlimit.File(r.config, conf.MaxSize); err != nil {
		return fmt.Errorf("--config: %w", err)
	}
	cfg := daemon.CheckConfig(r.config, nil).Config
	s, t := &cfg.Settings, &cfg.Settings.TLS
	given := c.Flags().Changed
	r.hasHostFlag = given("host")
	port, secure := s.Port, s.Port == 0 && t.Port != 0
	if secure {
		port = t.Port
	}
	if !given("port") && port != 0 {
		r.port = port
	}
	if !given("host") && len(s.Bind) > 0 {
		if host := strings.TrimPrefix(s.Bind[0], "-"); net.ParseIP(host) != nil && !net.ParseIP(host).IsUnspecified() {
			r.host = host
		}
	}
	if port == 0 && s.UnixSocket != "" && !given("socket") {
		r.socket = s.UnixSocket
	}
	r.configState, r.requirePass, r.configNames = &cfg.State, currentRequirePass(cfg), daemon.NamePolicy(cfg)
	if secure {
		r.tls, r.configTLS = true, daemon.TLSSettings(t.WithPassphrases(cfg.State.SecretFiles))
	}
	return nil
}

// secure returns the configuration of all TLS connections of a command.
func (r *reach) secure() (*tls.Config, error) {
	set := r.configTLS
	if set.Client.CertFile != "" && set.Client.KeyFile != "" {
		set.Server = set.Client // the server's key need not be readable
	}
	set.Client, set.Alternative = tlsconf.KeyPair{}, tlsconf.KeyPair{}
	if r.certificate != "" {
		set.Server.CertFile, set.Server.KeyFile = r.certificate, cmp.Or(r.privateKey, r.certificate)
	}
	set.CAFile, set.CADir = cmp.Or(r.caFile, set.CAFile), cmp.Or(r.caDir, set.CADir)
	if r.insecure {
		set.CAFile, set.CADir = "", ""
	}
	material, err := tlsconf.Load(set)
	switch {
	case err != nil:
		return nil, err
	case r.insecure:
		return material.UnverifiedClient(r.sni), nil
	case set.CADir != "" && !material.HasCAs():
		return nil, errors.New("--cacertdir: no certificate found in " + set.CADir)
	}
	return r.withNameCheck(material)
}
