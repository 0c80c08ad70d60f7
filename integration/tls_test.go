package integration

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/resp"
)

// certificateWith is the template of a client certificate with these common names and URIs, in this order.
func certificateWith(t *testing.T, commonNames, uris string) x509.Certificate {
	c := x509.Certificate{Subject: pkix.Name{Organization: []string{"test"}}}
	for name := range strings.FieldsSeq(commonNames) {
		c.Subject.ExtraNames = append(c.Subject.ExtraNames, pkix.AttributeTypeAndValue{Type: asn1.ObjectIdentifier{2, 5, 4, 3}, Value: name})
	}
	var names []asn1.RawValue
	for uri := range strings.FieldsSeq(uris) {
		names = append(names, asn1.RawValue{Class: asn1.ClassContextSpecific, Tag: 6, Bytes: []byte(uri)})
	}
	if names != nil {
		value, err := asn1.Marshal(names)
		require.NoError(t, err)
		c.ExtraExtensions = []pkix.Extension{{Id: asn1.ObjectIdentifier{2, 5, 29, 17}, Value: value}}
	}
	return c
}

// whoAmI returns the reply to ACL WHOAMI on a new TLS connection.
func whoAmI(t *testing.T, addr string, config *tls.Config) string {
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: time.Minute}, "tcp", addr, config)
	require.NoError(t, err)
	defer conn.Close()
	require.NoError(t, conn.SetDeadline(time.Now().Add(time.Minute)))
	_, err = io.WriteString(conn, "ACL WHOAMI\r\n")
	require.NoError(t, err)
	for in, part := []byte(nil), make([]byte, 1024); ; {
		n, err := conn.Read(part)
		require.NoError(t, err)
		in = append(in, part[:n]...)
		if v, _, err := resp.Decode(in, resp.ReplyLimits()); !errors.Is(err, resp.ErrShort) {
			return v.Str
		}
	}
}

// tls-auth-clients-user selects the same users, and logs the same failures, as in Redis 8 and Valkey 9. The clients
// trust only the root, so the Sentinel must also send the intermediate certificate from its CA file.
//
// Rule: R-6.
func TestLoginByCertificate(t *testing.T) {
	t.Parallel()
	issue := func(template x509.Certificate, issuer *testbed.Issued) *testbed.Issued {
		c, err := testbed.Issue(t.TempDir(), template, issuer)
		require.NoError(t, err)
		return c
	}
	root := issue(testbed.CATemplate("root"), nil)
	intermediate := issue(testbed.CATemplate("intermediate"), root)
	own := issue(x509.Certificate{Subject: pkix.Name{CommonName: "sentinel"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}, intermediate)
	caFile := filepath.Join(t.TempDir(), "ca.pem")
	require.NoError(t, os.WriteFile(caFile, []byte(intermediate.PEM+root.PEM), 0o600))
	roots := x509.NewCertPool()
	roots.AddCert(root.Cert)
	clients := []*tls.Config{{RootCAs: roots}}
	for _, c := range [][2]string{
		{"alice", ""}, {"disabled", ""}, {"Alice", ""}, {"", ""}, {"alice bob", ""}, {"unknown bob", ""}, {"default", ""},
		{"bob", "spiffe://x/a"}, {"bob", "spiffe://x/none spiffe://x/off spiffe://x/a"}, {"bob", "spiffe://x/none spiffe://x/off"}, {"bob", "SPIFFE://x/a"},
	} {
		config := issue(certificateWith(t, c[0], c[1]), root).Client()
		config.InsecureSkipVerify, config.RootCAs = false, roots
		clients = append(clients, config)
	}

	observe := func(t *testing.T, bed *testbed.Bed, kind testbed.Kind, field string) (seen []string) {
		port := strconv.Itoa(bed.Port())
		s, err := bed.Sentinel(kind.String(), testbed.SentinelOptions{Kind: kind, Pass: "secret", Lines: []string{
			"tls-port " + port, "tls-cert-file " + own.CertFile, "tls-key-file " + own.KeyFile, "tls-ca-cert-file " + caFile,
			"tls-auth-clients optional", "tls-auth-clients-user " + field, "user alice on >p +@all", "user bob on +@all", "user disabled off >p +@all",
			"user spiffe://x/a on >p +@all", "user spiffe://x/off off >p +@all",
		}})
		require.NoError(t, err)
		for _, config := range clients {
			seen = append(seen, whoAmI(t, "127.0.0.1:"+port, config))
		}
		log, err := s.Do("ACL", "LOG")
		require.NoError(t, err)
		for _, entry := range log.Elems {
			seen = append(seen, fmt.Sprint(entry.Elems[1].Int, testbed.Texts(entry)[2:10])) // count, reason, context, object and username
		}
		info, err := s.Do("INFO", "stats")
		require.NoError(t, err)
		return append(seen, regexp.MustCompile(`acl_access_denied_(auth|tls_cert):\d+`).FindAllString(info.Str, -1)...)
	}
	for _, c := range []struct{ server, field, user string }{{"redis-8", "CN", "alice"}, {"valkey", "CN", "alice"}, {"valkey", "URI", "spiffe://x/a"}} {
		t.Run(c.server+"/"+c.field, func(t *testing.T) {
			t.Parallel()
			bed := fixture.BedOf(t, fixture.Server(t, c.server))
			want := observe(t, bed, testbed.Original, c.field)
			require.Contains(t, want, c.user)
			require.Equal(t, want, observe(t, bed, testbed.Ours, c.field))
		})
	}
}
