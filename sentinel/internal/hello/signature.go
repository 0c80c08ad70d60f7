package hello

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"strconv"

	"gosentinel/conf"
	"gosentinel/internal/wire/resp"
)

const (
	// signaturePrefix precedes the signed text, so that a signature is valid for no other use of the secret.
	signaturePrefix = "gosentinel-hello-1,"
	signedFields    = plainFields + 2
)

// Signed is a payload with the field count of a signed hello. Its signature may be invalid.
type Signed struct {
	Plain     []byte // the fields of the plain hello
	covered   []byte // Plain and the stamp
	signature []byte
}

// Sign appends a stamp and a signature to a plain hello.
//
// Rule: G-91.
func Sign(plain string, stamp int64, secret *conf.Secret) string {
	covered := strconv.AppendInt(append([]byte(plain), ','), stamp, 10)
	return string(append(append(covered, ','), signature(secret, covered)...))
}

func signature(secret *conf.Secret, covered []byte) []byte {
	mac := hmac.New(sha256.New, []byte(secret.Reveal()))
	mac.Write([]byte(signaturePrefix))
	mac.Write(covered)
	return hex.AppendEncode(nil, mac.Sum(nil))
}

// SplitSigned returns the parts of a signed hello, which share the payload's memory, or false for any other payload.
func SplitSigned(payload []byte) (Signed, bool) {
	if bytes.Count(payload[:min(len(payload), MaxBytes)], []byte{','}) != signedFields-1 {
		return Signed{}, false
	}
	covered := payload[:bytes.LastIndexByte(payload, ',')]
	return Signed{Plain: covered[:bytes.LastIndexByte(covered, ',')], covered: covered, signature: payload[len(covered)+1:]}, true
}

// SignedWith returns the first of the secrets that made the signature, or nil.
//
// Rule: G-93.
func (s Signed) SignedWith(secrets []conf.Secret) *conf.Secret {
	for i := range secrets {
		if hmac.Equal(s.signature, signature(&secrets[i], s.covered)) {
			return &secrets[i]
		}
	}
	return nil
}

// Stamp returns the stamp in Unix milliseconds. A valid signature shows that a Sentinel wrote it, so it is well-formed.
func (s Signed) Stamp() int64 {
	stamp, _ := resp.ParseInt(s.covered[len(s.Plain)+1:])
	return stamp
}

// Resign returns the same hello and stamp, signed with another secret.
func (s Signed) Resign(secret *conf.Secret) string {
	return string(s.covered) + "," + string(signature(secret, s.covered))
}
