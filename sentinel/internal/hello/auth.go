package hello

import (
	"time"

	"gosentinel/conf"
	"gosentinel/internal/wire/command"
)

// Auth applies a Sentinel's hello-auth setting and its secrets.
//
// Rule: G-90 to G-92.
type Auth struct{ Settings *conf.State }

// Signs reports whether the Sentinel signs its hellos and verifies those of others.
func (a Auth) Signs() bool {
	return a.Settings.HelloAuth != "" && a.Settings.HelloAuth != conf.AuthOff
}

// IsRequired reports whether hellos without a valid signature are rejected.
func (a Auth) IsRequired() bool { return a.Settings.HelloAuth == conf.AuthRequire }

// UsesPassword reports whether the secrets are derived from the password with which peers log in.
func (a Auth) UsesPassword() bool {
	file := a.Settings.SecretFiles.HelloFile()
	return file != nil && file.Setting == conf.HelloPasswordFile
}

// Secrets returns the secrets that verify hellos.
func (a Auth) Secrets() []conf.Secret {
	if f := a.Settings.SecretFiles.HelloFile(); f != nil {
		return f.Values
	}
	return a.Settings.HelloSecrets
}

// Sign signs with the first secret. The others only verify, which allows a rotation.
func (a Auth) Sign(plain string, stamp int64) string { return Sign(plain, stamp, &a.Secrets()[0]) }

// Resign returns a payload that one of the secrets signs with the signature of replace(secret) instead, and any
// other payload unchanged.
func (a Auth) Resign(payload string, replace func(secret string) string) string {
	signed, isSigned := SplitSigned([]byte(payload))
	if !isSigned {
		return payload
	}
	secret := signed.SignedWith(a.Secrets())
	if secret == nil {
		return payload
	}
	return signed.Resign(new(conf.NewSecret(replace(secret.Reveal()))))
}

// Outgoing is a hello that is about to be published to one instance.
type Outgoing struct {
	Publish string // the name of PUBLISH on that instance
	Plain   string

	ReaderClock Clock         // of a skewed peer that reads the instance's channel, if there is one
	MaxClockAge time.Duration // an older reading is ignored
}

// Commands returns the commands that publish one hello: the plain form unless signatures are required, and the
// signed form if signing is on. If there is a recent reading of a skewed peer's clock, a copy stamped by that
// clock is added, so that the peer accepts it.
//
// Rule: B-410, G-92, G-97.
func (a Auth) Commands(h Outgoing, stamps *Stamps, now time.Duration, wall int64) (cmds [][]string) {
	if !a.IsRequired() {
		cmds = append(cmds, []string{h.Publish, command.HelloChannel, h.Plain})
	}
	// The copy goes first, so that a peer's last reading is of this Sentinel's real clock.
	if stamp, ok := h.ReaderClock.StampAt(now, h.MaxClockAge); ok {
		cmds = append(cmds, []string{h.Publish, command.HelloChannel, a.Sign(h.Plain, stamp)})
	}
	if a.Signs() {
		cmds = append(cmds, []string{h.Publish, command.HelloChannel, a.Sign(h.Plain, stamps.Next(wall))})
	}
	return cmds
}
