package tlsconf

import (
	"bytes"
	"encoding/asn1"
	"encoding/pem"
	"errors"

	"gosentinel/internal/sys/readlimit"
	"gosentinel/internal/wire/syntax"
)

// maxFileSize is about 70 times the size of a distribution's CA bundle.
const maxFileSize = 16 << 20

var (
	errBinary  = errors.New("the file is in DER or PKCS #12 format; convert it to PEM")
	errCR      = errors.New("the lines end in CR only; save the file with LF or CRLF")
	errDamaged = errors.New("a PEM block is truncated or damaged")
)

// readPEM returns the PEM blocks of a file. damaged reports that it has other
// blocks that cannot be decoded, which encoding/pem skips silently.
func readPEM(path string) (blocks []*pem.Block, damaged bool, err error) {
	data, err := readlimit.File(path, maxFileSize)
	if err != nil {
		return nil, false, err
	}
	text := syntax.Decode(data)
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		blocks = append(blocks, block)
	}
	damaged = bytes.Count(append([]byte{'\n'}, text...), []byte("\n-----BEGIN ")) > len(blocks)
	switch {
	case len(blocks) > 0:
	case bytes.Contains(text, []byte("-----\r")) && !bytes.Contains(text, []byte("\n")):
		err = errCR
	case bytes.Contains(text, []byte("-----BEGIN")):
		err = errDamaged
	case len(data) > 0 && data[0] == 0x30 && parsed(data, new(asn1.RawValue)):
		err = errBinary
	}
	return blocks, damaged, err
}

// certificateIn returns the DER certificate in a block, or nil for other
// blocks. OpenSSL appends trust settings to that of a TRUSTED CERTIFICATE.
func certificateIn(block *pem.Block) (der []byte, hasTrustSettings bool) {
	switch block.Type {
	case "CERTIFICATE", "X509 CERTIFICATE":
		return block.Bytes, false
	case "TRUSTED CERTIFICATE":
		var first asn1.RawValue
		if rest, err := asn1.Unmarshal(block.Bytes, &first); err == nil {
			return first.FullBytes, len(rest) > 0
		}
		return block.Bytes, false
	}
	return nil, false
}

// parsed decodes one DER value and reports whether nothing follows it.
func parsed(der []byte, into any) bool {
	rest, err := asn1.Unmarshal(der, into)
	return err == nil && len(rest) == 0
}
