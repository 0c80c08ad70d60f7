package tlsconf

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/des"
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"hash"
	"slices"
	"strings"
)

// maxKeyIterations bounds the work of decrypting a key.
const maxKeyIterations = 10_000_000

var (
	errKeyPass   = errors.New("wrong or missing password")
	errKeyFormat = errors.New("unsupported encryption of the key")
)

// legacyCiphers are those that x509.DecryptPEMBlock implements.
var legacyCiphers = []string{"DES-CBC", "DES-EDE3-CBC", "AES-128-CBC", "AES-192-CBC", "AES-256-CBC"}

func unsupportedEncryption(name string) error {
	return fmt.Errorf("%w (%s); re-encrypt it with openssl pkcs8 -topk8 -v2 aes-256-cbc", errKeyFormat, name)
}

// decryptKey gives the plain form of a key that may be encrypted: as PKCS #8
// says, or in the older way of PEM headers.
//
// Rule: R-6.
func decryptKey(block *pem.Block, pass string) (*pem.Block, error) {
	if block.Type == "ENCRYPTED PRIVATE KEY" {
		plain, err := decryptPKCS8(block.Bytes, pass)
		return &pem.Block{Type: "PRIVATE KEY", Bytes: plain}, err
	}
	if block.Headers["DEK-Info"] == "" {
		return block, nil
	}
	if name, _, _ := strings.Cut(block.Headers["DEK-Info"], ","); !slices.Contains(legacyCiphers, name) {
		return nil, unsupportedEncryption(name)
	}
	//lint:ignore SA1019 weak, but what such files hold; the password only guards the file
	plain, err := x509.DecryptPEMBlock(block, []byte(pass))
	if err != nil || !parsed(plain, new(asn1.RawValue)) { // a wrong password can yield valid padding
		return nil, errKeyPass
	}
	return &pem.Block{Type: block.Type, Bytes: plain}, nil
}

// The structures of PKCS #8 and PKCS #5.
type (
	encryptedKey struct {
		Algorithm pkix.AlgorithmIdentifier
		Data      []byte
	}
	pbes2Params  struct{ KDF, Scheme pkix.AlgorithmIdentifier }
	pbkdf2Params struct {
		Salt       []byte
		Iterations int
		KeyLength  int                      `asn1:"optional"`
		PRF        pkix.AlgorithmIdentifier `asn1:"optional"`
	}
)

const (
	oidPBES2  = "1.2.840.113549.1.5.13"
	oidPBKDF2 = "1.2.840.113549.1.5.12"
)

// decryptPKCS8 gives the PrivateKeyInfo in an EncryptedPrivateKeyInfo made with
// PBES2 and PBKDF2, as all programs of the last decades make it.
func decryptPKCS8(der []byte, pass string) ([]byte, error) {
	var key encryptedKey
	var scheme pbes2Params
	var kdf pbkdf2Params
	switch {
	case !parsed(der, &key):
		return nil, errDamaged
	case key.Algorithm.Algorithm.String() != oidPBES2:
		return nil, unsupportedEncryption(algorithmName(key.Algorithm.Algorithm))
	case !parsed(key.Algorithm.Parameters.FullBytes, &scheme):
		return nil, errDamaged
	case scheme.KDF.Algorithm.String() != oidPBKDF2:
		return nil, unsupportedEncryption(algorithmName(scheme.KDF.Algorithm))
	case !parsed(scheme.KDF.Parameters.FullBytes, &kdf):
		return nil, errDamaged
	}
	newHash, ok := prfHash(kdf.PRF.Algorithm.String())
	size, newCipher := keyCipher(scheme.Scheme.Algorithm.String())
	var iv []byte
	switch {
	case !ok:
		return nil, unsupportedEncryption("PBKDF2 with the hash " + algorithmName(kdf.PRF.Algorithm))
	case newCipher == nil:
		return nil, unsupportedEncryption("the cipher " + algorithmName(scheme.Scheme.Algorithm))
	case kdf.Iterations < 1 || kdf.Iterations > maxKeyIterations:
		return nil, unsupportedEncryption(fmt.Sprintf("%d iterations, and the limit is %d", kdf.Iterations, maxKeyIterations))
	case !parsed(scheme.Scheme.Parameters.FullBytes, &iv):
		return nil, errDamaged
	}
	secret, err := pbkdf2.Key(newHash, pass, kdf.Salt, kdf.Iterations, size)
	if err != nil {
		return nil, err
	}
	block, err := newCipher(secret)
	if err != nil {
		return nil, err
	}
	data := key.Data
	if len(iv) != block.BlockSize() || len(data) == 0 || len(data)%len(iv) != 0 {
		return nil, errDamaged
	}
	cipher.NewCBCDecrypter(block, iv).CryptBlocks(data, data)
	pad := int(data[len(data)-1])
	if pad == 0 || pad > len(iv) || pad > len(data) {
		return nil, errKeyPass
	}
	data = data[:len(data)-pad]
	if _, err := x509.ParsePKCS8PrivateKey(data); err != nil {
		return nil, errKeyPass
	}
	return data, nil
}

// prfHash gives the hash of an HMAC by its object id.
func prfHash(oid string) (func() hash.Hash, bool) {
	switch oid {
	case "", "1.2.840.113549.2.7":
		return sha1.New, true
	case "1.2.840.113549.2.9":
		return sha256.New, true
	case "1.2.840.113549.2.10":
		return sha512.New384, true
	case "1.2.840.113549.2.11":
		return sha512.New, true
	default:
		return nil, false
	}
}

// keyCipher gives the key size and the block cipher of a CBC scheme by its
// object id.
func keyCipher(oid string) (size int, make func([]byte) (cipher.Block, error)) {
	switch oid {
	case "2.16.840.1.101.3.4.1.2":
		return 16, aes.NewCipher
	case "2.16.840.1.101.3.4.1.22":
		return 24, aes.NewCipher
	case "2.16.840.1.101.3.4.1.42":
		return 32, aes.NewCipher
	case "1.2.840.113549.3.7":
		return 24, des.NewTripleDESCipher
	default:
		return 0, nil
	}
}
