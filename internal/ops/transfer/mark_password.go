package transfer

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"fmt"
	"slices"
)

// ACL LIST shows a mark, so the server's own masterauth is encrypted there. The key comes from the
// password of this command's login, with which CONFIG GET would reveal masterauth anyway.
//
// Rule: M-44.

func (s *server) markCipher() cipher.AEAD {
	// These calls fail only for an invalid key size. ACL LIST shows the plain SHA-256 of the password.
	key, _ := hkdf.Key(sha256.New, []byte(s.login.Password), nil, markUser, sha256.Size)
	block, _ := aes.NewCipher(key)
	aead, _ := cipher.NewGCMWithRandomNonce(block)
	return aead
}

func (m mark) passwordIndex() int {
	return slices.IndexFunc(m.Own, func(s setting) bool { return s[0] == "masterauth" })
}

// seal returns the form of a mark that is stored.
func (s *server) seal(m mark) mark {
	k := m.passwordIndex()
	if k < 0 || m.Own[k][1] == "" {
		return m
	}
	m.Password = s.markCipher().Seal(nil, nil, []byte(m.Own[k][1]), nil)
	m.Own = slices.Clone(m.Own)
	m.Own[k][1] = ""
	return m
}

// unseal puts the password back into a server's mark.
func (g *Group) unseal(ctx context.Context, s *server, all marks) error {
	m := all[s]
	k := m.passwordIndex()
	if k < 0 || m.Password == nil {
		return nil
	}
	password, err := s.markCipher().Open(nil, nil, m.Password, nil)
	if err == nil {
		m.Own[k][1] = string(password)
		return nil
	}
	// The command has another login now. A server that has not followed the source still has the password.
	for _, other := range g.servers {
		login, err := other.present(ctx, []setting{{"masteruser"}, {"masterauth"}})
		if err == nil && all[other].Own == nil && slices.Contains(m.Own, login[0]) {
			m.Own[k] = login[1]
			return nil
		}
	}
	return fmt.Errorf("cannot recover the masterauth of %s; use the servers' login with which the import began", s.address)
}
