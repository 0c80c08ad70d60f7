package tlsconf

import (
	"crypto/tls"
	"slices"
	"strings"
)

// suite is a cipher suite of TLS 1.2 or older that both Go and OpenSSL 3 implement.
type suite struct {
	name    string // in OpenSSL
	id      uint16
	aliases string // the OpenSSL keywords that select it, separated by blanks
}

// Keywords by key exchange, authentication and encryption.
const (
	ecdhe      = "ALL DEFAULT HIGH kEECDH kECDHE EECDH ECDHE ECDH "
	ecdheECDSA = ecdhe + "aECDSA ECDSA "
	ecdheRSA   = ecdhe + "aRSA "
	staticRSA  = "ALL DEFAULT HIGH kRSA aRSA RSA "
	aes128GCM  = "FIPS AES AES128 AESGCM TLSv1.2"
	aes256GCM  = "FIPS AES AES256 AESGCM TLSv1.2"
	chacha     = "CHACHA20 TLSv1.2"
	aes128CBC  = "FIPS AES AES128 CBC "
	aes256CBC  = "FIPS AES AES256 CBC "
)

var suites = []suite{
	{"ECDHE-ECDSA-AES128-GCM-SHA256", tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, ecdheECDSA + aes128GCM},
	{"ECDHE-RSA-AES128-GCM-SHA256", tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, ecdheRSA + aes128GCM},
	{"ECDHE-ECDSA-AES256-GCM-SHA384", tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384, ecdheECDSA + aes256GCM},
	{"ECDHE-RSA-AES256-GCM-SHA384", tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384, ecdheRSA + aes256GCM},
	{"ECDHE-ECDSA-CHACHA20-POLY1305", tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256, ecdheECDSA + chacha},
	{"ECDHE-RSA-CHACHA20-POLY1305", tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256, ecdheRSA + chacha},
	{"ECDHE-ECDSA-AES128-SHA256", tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256, ecdheECDSA + aes128CBC + "SHA256 TLSv1.2"},
	{"ECDHE-RSA-AES128-SHA256", tls.TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256, ecdheRSA + aes128CBC + "SHA256 TLSv1.2"},
	{"ECDHE-ECDSA-AES128-SHA", tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA, ecdheECDSA + aes128CBC + "SHA SHA1 TLSv1 TLSv1.0"},
	{"ECDHE-RSA-AES128-SHA", tls.TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA, ecdheRSA + aes128CBC + "SHA SHA1 TLSv1 TLSv1.0"},
	{"ECDHE-ECDSA-AES256-SHA", tls.TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA, ecdheECDSA + aes256CBC + "SHA SHA1 TLSv1 TLSv1.0"},
	{"ECDHE-RSA-AES256-SHA", tls.TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA, ecdheRSA + aes256CBC + "SHA SHA1 TLSv1 TLSv1.0"},
	{"AES128-GCM-SHA256", tls.TLS_RSA_WITH_AES_128_GCM_SHA256, staticRSA + aes128GCM},
	{"AES256-GCM-SHA384", tls.TLS_RSA_WITH_AES_256_GCM_SHA384, staticRSA + aes256GCM},
	{"AES128-SHA256", tls.TLS_RSA_WITH_AES_128_CBC_SHA256, staticRSA + aes128CBC + "SHA256 TLSv1.2"},
	{"AES128-SHA", tls.TLS_RSA_WITH_AES_128_CBC_SHA, staticRSA + aes128CBC + "SHA SHA1 SSLv3"},
	{"AES256-SHA", tls.TLS_RSA_WITH_AES_256_CBC_SHA, staticRSA + aes256CBC + "SHA SHA1 SSLv3"},
}

// suites13 are the suites of TLS 1.3 in Go, which always offers all of them.
var suites13 = []string{"TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"}

// unavailable lists the words in OpenSSL's keywords and suite names that rule a suite out, by cause.
var unavailable = []struct{ cause, words string }{
	{"Go has no finite-field Diffie-Hellman (DHE)", "DHE EDH DH kDHE kEDH kDH kDHr kDHd aDH ADH DSS aDSS"},
	{"Go has no PSK or SRP suites", "PSK kPSK aPSK kRSAPSK kECDHEPSK kDHEPSK SRP kSRP aSRP"},
	{"Go has no CCM, ARIA, Camellia or GOST suites", "CCM CCM8 AESCCM AESCCM8 ARIA ARIAGCM ARIA128 ARIA256 CAMELLIA CAMELLIA128 CAMELLIA256 " +
		"GOST kGOST aGOST aGOST01 aGOST12 GOST89 GOST94 GOST12 GOST89MAC"},
	{"weak or unauthenticated", "LOW MEDIUM EXP EXPORT EXPORT40 EXPORT56 aNULL eNULL NULL AECDH kECDH kECDHe kECDHr aECDH MD5 RC2 RC4 DES 3DES " +
		"IDEA SEED KRB5 SSLv2 COMPLEMENTOFALL COMPLEMENTOFDEFAULT"},
}

// matches reports whether an OpenSSL name or keyword, or the IANA name, selects s.
func (s suite) matches(word string) bool {
	return word == s.name || s.has(word) || word == tls.CipherSuiteName(s.id)
}

func (s suite) has(alias string) bool { return slices.Contains(strings.Fields(s.aliases), alias) }

// allowedAt reports whether OpenSSL permits s at a security level.
func (s suite) allowedAt(level int) bool {
	return (level < 3 || !s.has("kRSA")) && (level < 4 || !s.has("SHA1") && !s.has("AES128"))
}

// selectedBy reports whether all words of an expression such as ECDHE+AESGCM select s.
func (s suite) selectedBy(expression string) bool {
	for word := range strings.SplitSeq(expression, "+") {
		if !s.matches(word) {
			return false
		}
	}
	return true
}

// cipherList is the result of an OpenSSL cipher list.
type cipherList struct {
	ids     []uint16
	level   int      // of @SECLEVEL
	ignored []string // entries without effect, each with the cause
	foreign bool     // the list selects suites that only OpenSSL has
}

// parseCiphers evaluates a list as ciphers(1) describes it. Every operator acts
// on each suite independently, so evaluating it on Go's suites alone gives the
// subset of OpenSSL's result that Go has. Go chooses the order itself, which
// leaves "+" and @STRENGTH without effect.
//
// Rule: R-6, C-74.
func parseCiphers(text string) (list cipherList) {
	enabled, banned := map[uint16]bool{}, map[uint16]bool{}
	for entry := range strings.FieldsFuncSeq(text, isSeparator) {
		if entry[0] == '@' {
			list.command(entry)
			continue
		}
		// A command needs no separator, as in DEFAULT@SECLEVEL=2.
		entry, command, found := strings.Cut(entry, "@")
		if found {
			list.command("@" + command)
		}
		operator, expression := byte(0), entry
		if strings.IndexByte("!-+", entry[0]) >= 0 {
			operator, expression = entry[0], entry[1:]
		}
		matched := false
		for _, s := range suites {
			if !s.selectedBy(expression) {
				continue
			}
			matched = true
			if operator != '+' {
				enabled[s.id], banned[s.id] = operator == 0, banned[s.id] || operator == '!'
			}
		}
		if cause, known := whyNoSuite(expression); !matched && (operator == 0 || !known) {
			list.ignored = append(list.ignored, entry+" ("+cause+")")
			list.foreign = list.foreign || known
		}
	}
	for _, s := range suites {
		if enabled[s.id] && !banned[s.id] && s.allowedAt(list.level) {
			list.ids = append(list.ids, s.id)
		}
	}
	return list
}

func isSeparator(r rune) bool { return strings.ContainsRune(":,; ", r) }

func (l *cipherList) command(entry string) {
	level, ok := strings.CutPrefix(entry, "@SECLEVEL=")
	switch {
	case ok && len(level) == 1 && '0' <= level[0] && level[0] <= '5':
		l.level = int(level[0] - '0')
	case entry != "@STRENGTH":
		l.ignored = append(l.ignored, entry+" (unknown command)")
	}
}

// whyNoSuite explains an expression that selects none of Go's suites. known is
// false for a name that OpenSSL does not know either, which is probably a typo.
func whyNoSuite(expression string) (cause string, known bool) {
	if slices.Contains(suites13, expression) {
		return "a TLS 1.3 suite, which belongs in tls-ciphersuites", false
	}
	words := strings.FieldsFunc(expression, func(r rune) bool { return r == '+' || r == '-' || r == '_' })
	for _, group := range unavailable {
		if slices.ContainsFunc(strings.Fields(group.words), func(word string) bool { return slices.Contains(words, word) }) {
			return group.cause, true
		}
	}
	if slices.Contains([]string{"ECDHE-ECDSA-AES256-SHA384", "ECDHE-RSA-AES256-SHA384", "AES256-SHA256"}, expression) || slices.Contains(strings.Split(expression, "+"), "SHA384") {
		return "Go has no AES-256-CBC suites with SHA-2", true
	}
	return "matches no known suite", false
}

// selectCiphers applies tls-ciphers. An empty list leaves Go's default.
func (m *Material) selectCiphers(text string) error {
	if text == "" {
		return nil
	}
	list := parseCiphers(text)
	ignored := strings.Join(list.ignored, ", ")
	if unused := slices.Min(m.versions) == tls.VersionTLS13; len(list.ids) == 0 && !(unused && list.foreign) {
		if ignored != "" {
			ignored = ": " + ignored
		}
		var names []string
		for _, s := range suites {
			names = append(names, s.name)
		}
		return &Error{"Failed to configure ciphers: " + text, "The list leaves no usable cipher" + ignored + ". Supported ciphers: " + strings.Join(names, ":")}
	}
	if ignored != "" {
		m.warn("tls-ciphers: ignoring %s.", ignored)
	}
	if list.level >= 2 {
		m.warn("tls-ciphers: @SECLEVEL=%d restricts only the TLS 1.2 ciphers. Key sizes and TLS 1.3 suites are not checked against it.", list.level)
	}
	m.ciphers = list.ids
	return nil
}

// checkSuites13 checks tls-ciphersuites, which crypto/tls has no way to apply.
func (m *Material) checkSuites13(text string) error {
	names := strings.FieldsFunc(text, isSeparator)
	if len(names) == 0 {
		return nil
	}
	unlisted := slices.DeleteFunc(slices.Clone(suites13), func(name string) bool { return slices.Contains(names, name) })
	if len(unlisted) == len(suites13) {
		return &Error{"Failed to configure ciphersuites: " + text,
			"The list names no TLS 1.3 suite that Go implements (it has no CCM suites). Supported ciphersuites: " + strings.Join(suites13, ":")}
	}
	if len(unlisted) > 0 && slices.Contains(m.versions, tls.VersionTLS13) {
		m.warn("tls-ciphersuites is not applied: Go cannot restrict the suites of TLS 1.3, and also offers %s.", strings.Join(unlisted, " and "))
	}
	if names = slices.DeleteFunc(names, func(name string) bool { return slices.Contains(suites13, name) }); len(names) > 0 {
		m.warn("tls-ciphersuites: ignoring %s, which Go does not implement.", strings.Join(names, ", "))
	}
	return nil
}
